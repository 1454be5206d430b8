/** `paceline verify --hosts`: the reads of an audit happen on the hosts, and everything else on this machine. */

import { createInterface } from 'node:readline'
import { buffer } from 'node:stream/consumers'
import { z } from 'zod'
import type { Plan } from '../../../plan/mod.ts'
import { inputError, usageError } from '../../../shared/errors.ts'
import { listed } from '../../../shared/format.ts'
import { jsonIn } from '../../../shared/json-in.ts'
import { localPath } from '../../../shared/schemes.ts'
import type { Options } from '../../arguments/command-table.ts'
import { type AuditHosts, answerAudit, hostNamesOf, type OwnHost, type PastRun } from '../../kinds/mod.ts'
import { readEnvironment, type Variables } from '../../session/env-file.ts'
import { say } from '../../terminal/say.ts'
import { checkHost, type ReadyHost } from '../remote/check-hosts.ts'
import { type Host, printedBy, watchScript, whyFailed } from '../remote/host.ts'
import { destinationOf } from '../remote/host-list.ts'
import { installOn, programWords } from '../remote/install.ts'
import type { Launcher } from '../remote/launcher.ts'
import { planHosts } from '../remote/plan-hosts.ts'
import { listedHosts } from './maker.ts'
import { sshLauncher, USUAL_SSH } from './ssh.ts'

/** What a host gets for one audit. It comes as a line on standard input, because it may have credentials. */
const lineSchema = z.object({ environment: z.record(z.string(), z.string()), request: z.unknown() })
const failureSchema = z.object({ error: z.object({ message: z.string() }) })

/** An audit needs nothing of a host but the program. Port 0 passes the check of the port, because it is never taken. */
const NEEDS = { port: 0, agents: 1, usesFio: false, folders: () => [], mountsOf: () => [], writtenBy: () => [] }

/**
 * Finds the host of each agent among `targets`. The match is sure if a target has the name of the agent, or of its host in `hostNames`.
 * Otherwise it is the host that a run with this list would give the agent. Throws `BAD_HOSTS` if one of several hosts is no agent's.
 */
export function hostsOfAgents(
  targets: readonly string[],
  { wanted }: Pick<Plan, 'wanted'>,
  hostNames: ReadonlyMap<string, string | undefined>,
): Map<string, OwnHost> {
  const fitsNames = wanted.kind === 'names' && targets.length >= wanted.names.length
  const planned = planHosts(targets, fitsNames ? wanted.names : [])
  const byHost = Map.groupBy(targets, (target) => destinationOf(target).host)
  const targetNamed = (name = '') => {
    // Hosts that only differ in their port have no name of their own.
    const same = byHost.get(name) ?? []
    return same.length === 1 ? same[0] : undefined
  }

  const found = new Map<string, OwnHost>()
  for (const [agent, hostName] of hostNames) {
    const sure = targetNamed(agent) ?? targetNamed(hostName)
    const target = sure ?? planned.find(({ name }) => name === agent)?.target
    if (target !== undefined) found.set(agent, { target, isSure: sure !== undefined })
  }

  const strangers = planned
    .map(({ target }) => target)
    .filter((target) => !found.values().some((own) => own.target === target))
  if (strangers.length === 0 || targets.length === 1) return found
  const advice = `List the hosts as for the run, or by the names of their agents: ${listed([...hostNames.keys()])}`
  throw inputError('BAD_HOSTS', `No agent of this run is known to have run on ${listed(strangers)}. ${advice}`)
}

/** Assigns each agent of the past run to its host, and returns what runs the audits there. It connects to no host yet. */
export async function auditsOnHosts(command: Options<'verify'>, plan: Plan, run: PastRun): Promise<HostAudits> {
  const targets = (await listedHosts(command)) ?? []
  const own = hostsOfAgents(targets, plan, hostNamesOf(run))
  const environment = command.envFile === null ? {} : await readEnvironment(command.envFile)
  const uris = [...hostNamesOf(run).keys()].flatMap(plan.targetsFor)
  const storage = [...new Set(uris.flatMap((uri) => localPath(uri) ?? []))]
  return new HostAudits(own, targets[0] ?? '', {
    launcher: sshLauncher(targets, plan.ssh ?? USUAL_SSH),
    environment,
    storage,
  })
}

interface Access {
  readonly launcher: Launcher
  readonly environment: Variables
  /** The local places that the audits read. */
  readonly storage: readonly string[]
}

/** Sends audit requests to hosts over SSH, one at a time for each host. It first copies the program to a host that lacks it. */
export class HostAudits implements AuditHosts {
  /** The host of each agent, and the one that reads for agents without a host. */
  readonly own: ReadonlyMap<string, OwnHost>
  readonly other: string
  readonly #access: Access
  readonly #opened: Host[] = []
  readonly #ready = new Map<string, Promise<ReadyHost>>()
  /** The last audit of each host. The next one waits for it, because each is a process there. */
  readonly #last = new Map<string, Promise<unknown>>()

  constructor(own: ReadonlyMap<string, OwnHost>, other: string, access: Access) {
    this.own = own
    this.other = other
    this.#access = access
  }

  async ask(target: string, request: object): Promise<unknown> {
    const ready = this.#ready.getOrInsertComputed(target, () => this.#prepare(target))
    const line = JSON.stringify({ environment: this.#access.environment, request })
    const answer = Promise.allSettled([ready, this.#last.get(target)]).then(async () => await askOn(await ready, line))
    this.#last.set(target, answer)
    return await answer
  }

  async #prepare(target: string): Promise<ReadyHost> {
    const host = await this.#access.launcher.connect(target)
    this.#opened.push(host)
    const ready = await checkHost({ target, name: target }, host, { ...NEEDS, storageOf: () => this.#access.storage })
    if (Array.isArray(ready)) throw new Error(ready.join('; '))
    if (ready.facts.isInstalled) return ready
    say(`Copying the program to ${target}`)
    return await installOn(ready)
  }

  async close(): Promise<void> {
    await Promise.all(this.#opened.map((host) => host.close()))
  }
}

async function askOn(ready: ReadyHost, line: string): Promise<unknown> {
  const child = ready.host.start('exec "$@" verify - --on-host --json', programWords(ready))
  const ended = watchScript(child)
  child.stdin?.write(`${line}\n`)
  const stdout = await buffer(printedBy(child))
  const end = await ended
  const document = jsonIn(stdout.toString('utf8'))
  if (end.code === 0 && document !== undefined) return document
  throw new Error(failureSchema.safeParse(document).data?.error.message ?? whyFailed(end))
}

/** On the host: answers one audit request from standard input. It gives up when that input closes, so that it doesn't outlive its caller. */
export async function auditForCaller(): Promise<object> {
  const lines = createInterface(process.stdin)[Symbol.asyncIterator]()
  const { data } = lineSchema.safeParse(jsonIn((await lines.next()).value ?? ''))
  Object.assign(process.env, data?.environment)
  const closed = new AbortController()
  void lines.next().then(() => closed.abort())
  const answer = answerAudit(data?.request, closed.signal)
  if (answer !== null) return await answer
  throw usageError('--on-host: only "paceline verify --hosts" uses this flag')
}
