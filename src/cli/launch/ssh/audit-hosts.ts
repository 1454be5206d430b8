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
import { destinationOf, planHosts } from '../remote/host-list.ts'
import { installOn, programWords } from '../remote/install.ts'
import type { Launcher } from '../remote/launcher.ts'
import { listedHosts } from './maker.ts'
import { sshLauncher, USUAL_SSH } from './ssh.ts'

/** One line on standard input, because it may have credentials. */
const lineSchema = z.object({ environment: z.record(z.string(), z.string()), request: z.unknown() })
const failureSchema = z.object({ error: z.object({ message: z.string() }) })

/** Port 0 is never taken. */
const NEEDS = { port: 0, agents: 1, usesFio: false, folders: () => [], mountsOf: () => [], writtenBy: () => [] }

/**
 * The host of each agent that has one among `targets`: the one that it is named after, that has its host name, or that a run with this
 * list would give it. Throws `BAD_HOSTS` if one of several hosts is no agent's.
 */
export function hostsOfAgents(
  targets: readonly string[],
  { wanted }: Pick<Plan, 'wanted'>,
  hostNames: ReadonlyMap<string, string | undefined>,
): Map<string, OwnHost> {
  const planned = planHosts(
    targets,
    wanted.kind === 'names' && targets.length >= wanted.names.length ? wanted.names : [],
  )
  const byHost = Map.groupBy(targets, (target) => destinationOf(target).host)
  const named = (name = '') => {
    // Hosts that only differ in their port have no name of their own.
    const same = byHost.get(name) ?? []
    return same.length === 1 ? same[0] : undefined
  }
  const found = new Map(
    [...hostNames].flatMap(([writer, hostName]) => {
      const sure = named(writer) ?? named(hostName)
      const target = sure ?? planned.find(({ name }) => name === writer)?.target
      return target === undefined ? [] : [[writer, { target, isSure: sure !== undefined }] as const]
    }),
  )
  const strangers = planned
    .map(({ target }) => target)
    .filter((target) => !found.values().some((own) => own.target === target))
  if (strangers.length === 0 || targets.length === 1) return found
  const advice = `List the hosts as for the run, or by the names of their agents: ${listed([...hostNames.keys()])}`
  throw inputError('BAD_HOSTS', `No agent of this run is known to have run on ${listed(strangers)}. ${advice}`)
}

/**
 * Returns what runs the audits of `paceline verify --hosts` over SSH, with each agent of the past run assigned to its host. It connects to
 * no host yet.
 */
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

/**
 * Sends audit requests to hosts over SSH, one at a time for each host, and returns their answers. It first copies the program to a host
 * that lacks it.
 */
export class HostAudits implements AuditHosts {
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

/**
 * Does the host's side of `paceline verify --hosts`: reads one audit request from standard input, performs it, and returns the answer. It
 * gives up when its standard input closes, so that it doesn't outlive the command that asked.
 */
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
