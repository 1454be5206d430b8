/** Finds everything that keeps a run from starting on its hosts, on all of them at the same time. */

import { PacelineError } from '../shared/errors.ts'
import { describeFailure } from '../shared/failure.ts'
import { renderColumns } from '../shared/format.ts'
import type { Host } from './host.ts'
import type { PlannedHost } from './host-list.ts'
import type { Launcher } from './launcher.ts'
import { type Program, programFor } from './program.ts'
import { type HostFacts, surveyHost } from './survey.ts'

export interface ReadyHost extends PlannedHost {
  readonly host: Host
  readonly facts: HostFacts
  readonly program: Program
}

export interface Needs {
  readonly port: number
  readonly usesFio: boolean
  /** Local places that must exist on the host of an agent. */
  readonly folders: (agent: string) => readonly string[]
}

/** Space for the program, packed and unpacked, and for the files that it unpacks. */
const PROGRAM_BYTES = 300 * 1024 ** 2

type Checked = { readonly ready: ReadyHost } | { readonly target: string; readonly problems: readonly string[] }

/** Throws a PacelineError `HOSTS_NOT_READY` with a table of all problems, and then closes all connections. */
export async function checkHosts(
  hosts: readonly PlannedHost[],
  launcher: Launcher,
  needs: Needs,
): Promise<ReadyHost[]> {
  const checked = await Promise.all(hosts.map((planned) => checkHost(planned, launcher, needs)))
  const ready = checked.flatMap((one) => ('ready' in one ? [one.ready] : []))
  const rows = checked.flatMap((one) => ('ready' in one ? [] : one.problems.map((problem) => [one.target, problem])))
  if (rows.length === 0) return ready
  await Promise.all(ready.map(({ host }) => host.close()))
  const table = renderColumns([['host', 'problem'], ...rows]).join('\n')
  const count = new Set(rows.map(([target]) => target)).size
  const text = `Cannot start: ${count} of ${hosts.length} hosts ${count === 1 ? 'has' : 'have'} problems\n${table}`
  throw new PacelineError('HOSTS_NOT_READY', text)
}

async function checkHost(planned: PlannedHost, launcher: Launcher, needs: Needs): Promise<Checked> {
  const { target, name } = planned
  const folders = needs.folders(name)
  let host: Host | null = null
  try {
    host = await launcher.connect(target)
    // The version is known only with the platform.
    const first = await surveyHost(host, { version: '-', port: needs.port, folders })
    const problems = problemsOf(first, needs, folders)
    if (!first.platform.startsWith('linux-')) {
      problems.push(`runs ${first.platform}; only Linux on x64 and arm64 is supported`)
      await host.close()
      return { target, problems }
    }
    const program = await programFor(first.platform)
    const { isInstalled } = await surveyHost(host, { version: program.version, port: needs.port, folders: [] })
    if (!isInstalled && first.freeBytes < PROGRAM_BYTES) {
      const free = Math.floor(first.freeBytes / 1024 ** 2)
      problems.push(`only ${free} MiB free in ${first.home}; ${PROGRAM_BYTES / 1024 ** 2} MiB are needed`)
    }
    if (problems.length === 0) return { ready: { ...planned, host, facts: { ...first, isInstalled }, program } }
    await host.close()
    return { target, problems }
  } catch (error) {
    await host?.close()
    return { target, problems: [describeFailure(error).message.replace(`${target}: `, '')] }
  }
}

function problemsOf(facts: HostFacts, { port, usesFio }: Needs, folders: readonly string[]): string[] {
  const problems: string[] = []
  if (facts.isPortTaken) problems.push(`port ${port} is in use; choose another one with --port`)
  if (usesFio && !facts.hasFio) problems.push('fio is not installed')
  for (const folder of folders) {
    if (!facts.folders.includes(folder)) problems.push(`${folder} does not exist; create or mount it`)
  }
  return problems
}
