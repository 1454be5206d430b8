/** The program and machine of this process. */

import { availableParallelism, cpus, hostname, release, totalmem } from 'node:os'
import type { About } from '../shared/about.ts'
import { orElse } from '../shared/io-errors.ts'
import { ownVersion, runtimeName } from '../shared/system/version.ts'

let known: About | undefined

/**
 * Returns this process's Paceline version and runtime, and its host's name, system, CPUs and memory. They are read once, because they don't
 * change while the process runs.
 */
export function ownAbout(): About {
  known ??= readAbout()
  return known
}

/** Deno may refuse to tell such details. The run continues without them. */
function readAbout(): About {
  return {
    version: ownVersion(),
    runtime: runtimeName(),
    host: clip(orElse(hostname, '')),
    system: clip([process.platform, orElse(release, null), process.arch].filter((part) => part !== null).join(' ')),
    cores: orElse(availableParallelism, 0),
    cpu: orElse(() => clip(cpus()[0]?.model.trim() ?? ''), null),
    memoryBytes: orElse(totalmem, null),
  }
}

function clip(value: string): string {
  return value.slice(0, 256)
}
