/** Finds everything that keeps a run from starting on its hosts, on all of them at the same time. */

import { PacelineError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/failure.ts'
import { renderColumns } from '../../shared/format.ts'
import type { Host } from './host.ts'
import type { PlannedHost } from './host-list.ts'
import type { Launcher } from './launcher.ts'
import { type Program, programFor } from './program.ts'
import { type HostFacts, mountsOn, surveyHost } from './survey.ts'

export interface ReadyHost extends PlannedHost {
  readonly host: Host
  readonly facts: HostFacts
  readonly program: Program
  /** Mount points of its agent's storage. */
  readonly mounts: readonly string[]
}

export interface Needs {
  readonly port: number
  readonly usesFio: boolean
  /** Local places that must exist on the host of an agent. */
  readonly folders: (agent: string) => readonly string[]
  /** Local places whose mounts must be there again before an agent returns. */
  readonly mountsOf: (agent: string) => readonly string[]
}

/** Space for the program, packed and unpacked, and for the files that it unpacks. */
const PROGRAM_BYTES = 300 * 1024 ** 2

/** Throws a PacelineError `HOSTS_NOT_READY` with a table of all problems, and then closes all connections. */
export async function checkHosts(
  hosts: readonly PlannedHost[],
  launcher: Launcher,
  needs: Needs,
): Promise<ReadyHost[]> {
  const connected: Host[] = []
  const connect = async (target: string): Promise<Host> => {
    const host = await launcher.connect(target)
    connected.push(host)
    return host
  }
  const checked = await Promise.all(
    hosts.map((planned) =>
      connect(planned.target)
        .then((host) => checkHost(planned, host, needs))
        .catch((error: unknown) => [describeFailure(error).message.replace(`${planned.target}: `, '')]),
    ),
  )
  const rows = checked.flatMap((one, at) =>
    'host' in one ? [] : one.map((text): Problem => [hosts[at]?.target ?? '', text]),
  )
  if (rows.length === 0) return checked.filter((one) => 'host' in one)
  await Promise.all(connected.map((host) => host.close()))
  throw hostsNotReady(rows, hosts.length)
}

/** A line of the table: what is wrong with a host, then a semicolon and the cure. */
export type Problem = readonly [target: string, problem: string]

/** The one table of all that keeps a run from starting. */
export function hostsNotReady(rows: readonly Problem[], hostCount: number): PacelineError {
  const table = renderColumns([['host', 'problem'], ...rows]).join('\n')
  const count = new Set(rows.map(([target]) => target)).size
  const text = `Cannot start: ${count} of ${hostCount} hosts ${count === 1 ? 'has' : 'have'} problems\n${table}`
  return new PacelineError('HOSTS_NOT_READY', text)
}

/** Returns the host's problems if it has any. */
export async function checkHost(planned: PlannedHost, host: Host, needs: Needs): Promise<ReadyHost | string[]> {
  const { port, usesFio } = needs
  const folders = needs.folders(planned.name)
  // The version is known only with the platform.
  const facts = await surveyHost(host, { version: '-', port, folders })
  const { platform, freeBytes, home } = facts
  const problems: string[] = []
  if (facts.isPortTaken) problems.push(`port ${port} is in use; choose another one with --port`)
  if (usesFio && !facts.hasFio) problems.push('fio is not installed')
  for (const folder of folders) {
    if (!facts.folders.includes(folder)) problems.push(`${folder} does not exist; create or mount it`)
  }
  if (!platform.startsWith('linux-')) return [...problems, `runs ${platform}; only Linux on x64 and arm64 is supported`]
  const program = await programFor(platform)
  const { isInstalled } = await surveyHost(host, { version: program.version, port, folders: [] })
  if (!isInstalled && freeBytes < PROGRAM_BYTES) {
    const free = Math.floor(freeBytes / 1024 ** 2)
    problems.push(`only ${free} MiB free in ${home}; ${PROGRAM_BYTES / 1024 ** 2} MiB are needed`)
  }
  if (problems.length > 0) return problems
  const mounts = await mountsOn(host, needs.mountsOf(planned.name))
  return { ...planned, host, facts: { ...facts, isInstalled }, program, mounts }
}
