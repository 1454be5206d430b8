/** An error for people: it says what failed, where, and what to do. */
export class PacelineError extends Error {
  override readonly name: string = 'PacelineError'
  /** Stable, UPPER_SNAKE. */
  readonly code: string
  /** Exit code for the process. */
  readonly exitCode: number

  constructor(code: string, message: string, options: { readonly exitCode?: number; readonly cause?: unknown } = {}) {
    super(message, { cause: options.cause })
    this.code = code
    this.exitCode = options.exitCode ?? 1
  }
}

/** Returns a copy of an error, with further lines below its message. */
export function withLines({ code, message, exitCode }: PacelineError, lines: readonly string[]): PacelineError {
  return new PacelineError(code, [message, ...lines].join('\n'), { exitCode })
}

/** Returns an error with exit code 2, for a flag, a file or an address that the user has to change. */
export function inputError(code: string, message: string, cause?: unknown): PacelineError {
  return new PacelineError(code, message, { exitCode: 2, cause })
}

/** Returns an error with the code USAGE and exit code 2, for a wrong command line. */
export const usageError = (message: string): PacelineError => inputError('USAGE', message)
