/** Gets the program onto checked hosts, and says how it is called there. */

import { randomUUID } from 'node:crypto'
import { fewAtOnce } from '../../../shared/few-at-once.ts'
import { plural } from '../../../shared/format.ts'
import { problemIn } from '../../../shared/system/host-error.ts'
import { DATA_UMASK_VARIABLE, USER_UMASK_VARIABLE } from '../../../shared/system/user-umask.ts'
import { say } from '../../terminal/say.ts'
import { hostsNotReady, type ReadyHost } from './check-hosts.ts'
import { COPIES_AT_ONCE, installProgram } from './copy-program.ts'
import { chooseHome } from './home.ts'
import type { Problem } from './host.ts'
import { nameHosts } from './host-list.ts'
import { HostProgress } from './host-progress.ts'
import { sharedProblems } from './problems.ts'
import { type Answers, askHost } from './survey.ts'

/** `$1`: folder of this version, `$2`: a name that all hosts of this start use. Of the hosts that share the folder, one gets "first". */
const CLAIM = `
umask 077
mkdir -p "$1"
if mkdir "$1/$2" || [ ! -d "$1/$2" ]; then echo 'turn first'; else echo 'turn later'; fi
`

/** The same arguments. Reading a folder makes a client of NFS forget which names it has missed there. */
const LOOK_AGAIN = `
rm -rf "$1/$2"
ls "$1" "$1/.." > /dev/null
if [ -x "$1/paceline" ]; then echo 'installed yes'; else echo 'installed no'; fi
`

/**
 * Copies the program to each host that lacks this version, and returns the hosts with the folder that each uses. Hosts that share a folder
 * get one copy. Throws a PacelineError `HOSTS_NOT_READY`.
 */
export async function installOnAll(hosts: readonly ReadyHost[], progress = new HostProgress()): Promise<ReadyHost[]> {
  const outcomes = new Map<ReadyHost, ReadyHost | Problem>(hosts.map((ready) => [ready, ready]))
  const claim = `claim.${randomUUID()}`
  // If a host doesn't answer, its own copy shows why.
  const ask = ({ host, facts, program }: ReadyHost, script: string): Promise<Answers | null> =>
    askHost(host, script, [`${facts.home}/${program.version}`, claim]).catch(() => null)

  const inTurn = fewAtOnce(COPIES_AT_ONCE)
  const install = async (ready: ReadyHost): Promise<void> => {
    const { target } = ready
    const failed = (error: unknown): Problem => [target, problemIn(error)]
    outcomes.set(ready, await inTurn(() => installOn(ready)).catch(failed))
  }
  const copyTo = async (some: readonly ReadyHost[], remark = ''): Promise<void> => {
    if (some.length > 0) say(`Copying the program to ${nameHosts(some.map(({ target }) => target))}${remark}`)
    await progress.all('Copying the program', some.map(install))
  }

  const without = hosts.filter(({ facts }) => !facts.isInstalled)
  if (without.length < 2) await copyTo(without)
  else {
    const turns = await Promise.all(without.map((ready) => ask(ready, CLAIM)))
    const first = without.filter((_, at) => turns[at]?.('turn')[0] !== 'later')
    const sharing = without.length - first.length
    await copyTo(first, sharing === 0 ? '' : `, and so to ${plural(sharing, 'more host')} with the same home`)

    // The first host may have failed, or have taken another folder.
    const looks = await Promise.all(without.map((ready) => ask(ready, LOOK_AGAIN)))
    await copyTo(without.filter((ready, at) => !first.includes(ready) && looks[at]?.('installed')[0] !== 'yes'))
  }

  const problems = [...outcomes.values()].filter((one): one is Problem => !('host' in one))
  if (problems.length > 0) throw hostsNotReady(problems, hosts.length)

  const installed = [...outcomes.values()].filter((one) => 'host' in one)
  const moved = installed.filter(({ facts }) => facts.unfit.length > 0)
  const places = moved.map(
    ({ target, facts }): Problem => [target, `${facts.home}, because ${facts.unfit.join(', and ')}`],
  )
  for (const { targets, text } of sharedProblems(places)) {
    say(`note: on ${nameHosts(targets)}, the program and its logs are in ${text}`)
  }
  return installed
}

/**
 * Copies the program to one host, unless it has this version, and returns the host. If its folder can't hold the program, as with a quota,
 * the next candidate is tried, so the result may have another folder than `ready`. Throws a PacelineError.
 */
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
const WITH_GRANT = [
  '[ -z "$0" ] || echo "$0" > grant',
  `[ ! -s grant ] || { export ${USER_UMASK_VARIABLE}="$(umask)"; umask "$(cat grant)"; export ${DATA_UMASK_VARIABLE}="$(umask)"; }`,
  'exec "$@"',
].join('; ')

/**
 * Returns the command, before its arguments, that runs the installed program as an agent. The caller must run it in the peer's folder.
 * If `ready.grant` is set (permissions such as `g+rwx`, for agents with different uids), the command saves it there in the file `grant`.
 * Whenever that file exists, test data gets these permissions, so a peer that replaces this one gives the same.
 */
export function agentWords(ready: ReadyHost): string[] {
  return ['sh', '-c', WITH_GRANT, ready.grant ?? '', ...programWords(ready)]
}
