/** The program and machine of this process. */

import { availableParallelism, cpus, hostname, release, totalmem } from 'node:os'
import type { About } from '../shared/about.ts'
import { ownVersion, runtimeName } from '../shared/version.ts'

let known: About | undefined

/** Read once, because it doesn't change while the process runs. */
export function ownAbout(): About {
  known ??= readAbout()
  return known
}

function readAbout(): About {
  return {
    version: ownVersion(),
    runtime: runtimeName(),
    host: clip(ifAllowed(hostname) ?? ''),
    system: clip([process.platform, ifAllowed(release), process.arch].filter((part) => part !== null).join(' ')),
    cores: ifAllowed(availableParallelism) ?? 0,
    cpu: ifAllowed(() => clip(cpus()[0]?.model.trim() ?? '')),
    memoryBytes: ifAllowed(totalmem),
  }
}

/** Deno may refuse to tell such details. The run continues without them. */
function ifAllowed<T>(read: () => T): T | null {
  try {
    return read()
  } catch {
    return null
  }
}

function clip(value: string): string {
  return value.slice(0, 256)
}
