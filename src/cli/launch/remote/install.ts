/** Gets the program onto checked hosts, and says how it is called there. */

import { say } from '../../terminal/say.ts'
import { hostsNotReady, problemIn, type ReadyHost } from './check-hosts.ts'
import { chooseHome } from './home.ts'
import type { Problem } from './host.ts'
import { installProgram } from './program.ts'

/** `shareHome`: the others probably find the first one's copy, as on a Slurm cluster. Throws a PacelineError `HOSTS_NOT_READY`. */
export async function installOnAll(hosts: readonly ReadyHost[], shareHome: boolean): Promise<ReadyHost[]> {
  const without = hosts.filter(({ facts }) => !facts.isInstalled)
  if (without.length > 0) say(`Copying the program to ${without.map(({ target }) => target).join(', ')}`)

  const outcomes = new Map<ReadyHost, ReadyHost | Problem>(hosts.map((ready) => [ready, ready]))
  const install = async (ready: ReadyHost): Promise<void> => {
    const { target } = ready
    outcomes.set(ready, await installOn(ready).catch((error: unknown): Problem => [target, problemIn(error, target)]))
  }
  for (const some of shareHome ? [without.slice(0, 1), without.slice(1)] : [without])
    await Promise.all(some.map(install))

  const problems = [...outcomes.values()].filter((one): one is Problem => !('host' in one))
  if (problems.length > 0) throw hostsNotReady(problems, hosts.length)

  const installed = [...outcomes.values()].filter((one) => 'host' in one)
  const moved = installed.filter(({ facts }) => facts.unfit.length > 0)
  for (const [why, same] of Map.groupBy(moved, ({ facts }) => `${facts.home}, because ${facts.unfit.join(', and ')}`)) {
    say(`note: on ${same.map(({ target }) => target).join(', ')}, the program and its logs are in ${why}`)
  }
  return installed
}

/** Only the copy itself shows a quota, so the result may have another folder. Throws a PacelineError. */
export async function installOn(ready: ReadyHost): Promise<ReadyHost> {
  const { host, facts, program, storage } = ready
  const why = facts.isInstalled ? null : await installProgram(host, facts, program)
  if (why === null) return ready

  const next = await chooseHome(host, program.version, storage, [
    ...facts.unfit,
    `${facts.home} can't hold it (${why})`,
  ])
  return await installOn({ ...ready, facts: { ...facts, ...next } })
}

/** `$0`: Paceline's folder. The program unpacks itself there, and keeps temporary files there if it has no other place. */
const IN_HOME = [
  'PACELINE_HOME=$(cd "$0" && pwd -P); export PACELINE_HOME',
  '[ -w "${TMPDIR:-/tmp}" ] || export TMPDIR="$PACELINE_HOME"',
  'exec "$@"',
].join('; ')

/** The words that call the installed program, before its arguments. */
export function programWords({ facts: { home }, program }: ReadyHost): string[] {
  return ['sh', '-c', IN_HOME, home, `${home}/${program.version}/paceline`]
}

/** `$0`: a grant, or nothing. It stays in the peer's folder, so that a peer that replaces this one gets it too. */
const WITH_GRANT = '[ -z "$0" ] || echo "$0" > grant; [ ! -s grant ] || umask "$(cat grant)"; exec "$@"'

/** The same for an agent, which starts in the folder of its peer. */
export function agentWords(ready: ReadyHost): string[] {
  return ['sh', '-c', WITH_GRANT, ready.grant ?? '', ...programWords(ready)]
}
