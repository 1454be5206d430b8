/** Describes an error for people: its code and message if it is an expected one, otherwise as a defect. */

import { describeAddressLimit, ownLimits } from './process-limits.ts'

export interface Failure {
  /** Stable; `DEFECT` for unexpected errors. */
  readonly code: string
  readonly message: string
  readonly exitCode: number
  readonly expected: boolean
}

/** Errors from other folders that are fixed by changing the command line. */
const USAGE_CODES: ReadonlySet<string> = new Set([
  'MESH_NAME',
  'MESH_RUN_ID',
  'MESH_ADDRESS',
  'MESH_PORT_IN_USE',
  'MESH_LISTEN',
  'MESH_NOT_PRIVATE',
  'MESH_SECRET',
  'MESH_FIPS',
  'BAD_URI',
])

/** Runtimes throw these errors if our own code calls them wrongly. */
function isMisuse(error: Error): boolean {
  return (
    (error instanceof TypeError || error instanceof RangeError) && 'code' in error && /^ERR_/.test(String(error.code))
  )
}

/** Null unless WebAssembly got no memory, and the address space has a limit. The runtime gives that error no code. */
function addressLimitIn(error: Error): string | null {
  if (!(error instanceof RangeError) || !error.message.startsWith('WebAssembly.')) return null
  const { addressBytes } = ownLimits()
  if (!Number.isFinite(addressBytes)) return null
  return `${describeAddressLimit(addressBytes)}, which is too little (${error.message}). Raise that limit`
}

/**
 * Returns the code, the message and the exit code with which to report anything that was thrown. Errors from all our folders and from the
 * operating system have a `code`; those of the command line also have an `exitCode`. An error without a code is reported as DEFECT.
 */
export function describeFailure(error: unknown): Failure {
  // A block has failed, and then so has the release of what it held with `using`. The first failure is the cause.
  if (error instanceof SuppressedError) return describeFailure(error.suppressed)
  if (!(error instanceof Error)) return { code: 'DEFECT', message: String(error), exitCode: 1, expected: false }
  if (error.name === 'NotCapable') {
    // Deno's message names the flag.
    return { code: 'DENO_PERMISSION', message: error.message, exitCode: 2, expected: true }
  }
  const tooLow = addressLimitIn(error)
  if (tooLow !== null) return { code: 'LIMIT_TOO_LOW', message: tooLow, exitCode: 1, expected: true }

  const code = 'code' in error && typeof error.code === 'string' && !isMisuse(error) ? error.code : null
  const usual = code !== null && USAGE_CODES.has(code) ? 2 : 1
  const exitCode = 'exitCode' in error && typeof error.exitCode === 'number' ? error.exitCode : usual
  return { code: code ?? 'DEFECT', message: error.message, exitCode, expected: code !== null }
}
