/** Connects to the machines of `--servers` before a run starts. */

import { PacelineError, withLines } from '../../../shared/errors.ts'
import { fewAtOnce } from '../../../shared/few-at-once.ts'
import { plural } from '../../../shared/format.ts'
import { untilAborted } from '../../../shared/system/at-most.ts'
import { say } from '../../terminal/say.ts'
import type { Problem } from '../remote/host.ts'
import { nameHosts } from '../remote/host-list.ts'
import { checkThisMachine } from '../remote/limits.ts'
import { tableOf } from '../remote/problems.ts'
import { Logins } from '../ssh/logins.ts'
import { sshLauncher, USUAL_SSH } from '../ssh/ssh.ts'
import { ExporterSource } from './exporter-source.ts'
import { LOGIN_MS } from './server.ts'
import { readServerList } from './server-list.ts'
import { Servers } from './servers.ts'
import { SshSource } from './ssh-source.ts'

/** More replies at once could miss their time limit while this process is busy with the others. */
const CHECKS_AT_ONCE = 256
/** Logins through a jump host take turns, so each server adds this to the limit of all. */
const LOGIN_MS_EACH = 500

/**
 * Reads each server of the list once, and returns them ready for a session. Throws `BAD_SERVERS`, or `SERVERS_UNREADABLE`
 * with a table of the problems, or the reason of `stop` if that comes first.
 */
export async function openServers(list: string, stop: AbortSignal): Promise<Servers> {
  const listed = readServerList(list)
  const targets = listed.flatMap(({ address }) => (typeof address === 'string' ? address : []))
  if (targets.length > 0) checkThisMachine(targets.length, 'ssh')
  say(`Checking ${plural(listed.length, 'server')}: ${nameHosts(listed.map(({ name }) => name))}`)

  const launcher = sshLauncher(targets, USUAL_SSH, new Logins({ retriesRefusals: true }))
  const servers = new Servers(
    listed.map(({ name, address }) => {
      const isSsh = typeof address === 'string'
      return { name, isSsh, source: isSsh ? new SshSource(address, launcher) : new ExporterSource(address) }
    }),
  )

  const inTurn = fewAtOnce(CHECKS_AT_ONCE)
  const loginMs = LOGIN_MS + LOGIN_MS_EACH * (Math.min(Math.max(1, targets.length), CHECKS_AT_ONCE) - 1)
  const checks = servers.all.map(async (server): Promise<Problem[]> => {
    const problem = await inTurn(() => server.check(loginMs))
    return problem === null ? [] : [[server.name, problem]]
  })
  const problems = await untilAborted(
    stop,
    Promise.all(checks).then((all) => all.flat()),
  )
  if (problems !== 'late' && problems.length === 0) {
    warnOfTwins(servers)
    warnOfReplies(servers)
    return servers
  }

  await servers.close()
  if (problems === 'late') throw stop.reason
  const text = `Cannot read ${plural(problems.length, 'server')} of --servers, so nothing was started. Fix the cause, or leave ${problems.length === 1 ? 'it' : 'them'} out:`
  throw withLines(new PacelineError('SERVERS_UNREADABLE', text), tableOf(problems, 'server'))
}

function warnOfReplies({ all }: Servers): void {
  const told = all.flatMap(({ name, warnings }) => warnings.map((warning) => ({ name, warning })))
  for (const [warning, own] of Map.groupBy(told, (one) => one.warning)) {
    say(`warning: ${nameHosts(own.map(({ name }) => name))}: ${warning}`)
  }
}

/** Containers on one host, and two names of one host, have the same kernel. */
function warnOfTwins({ all }: Servers): void {
  const twins = [...Map.groupBy(all, ({ bootId, name }) => bootId ?? name).values()].find(({ length }) => length > 1)
  if (twins === undefined) return

  const names = nameHosts(twins.map(({ name }) => name))
  say(
    `warning: the servers ${names} share one kernel, so its CPUs and disks count more than once. Name only one of them`,
  )
}
