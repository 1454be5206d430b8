/** Pods as hosts, through the user's kubectl and its current context. */

import { setTimeout as sleep } from 'node:timers/promises'
import { PacelineError } from '../../../shared/errors.ts'
import { listed, plural } from '../../../shared/format.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { HostError } from '../../../shared/system/host-error.ts'
import { printable, shellWord } from '../../../shared/width.ts'
import { say } from '../../terminal/say.ts'
import { type Host, whyFailed } from '../remote/host.ts'
import { nameHosts } from '../remote/host-list.ts'
import { attachCommand, type HostFlags, type Launcher, runClient, type Site } from '../remote/launcher.ts'
import { sharedProblems, tableOf } from '../remote/problems.ts'
import { LOG_IN, LOGGED_OUT, PodHost } from './pod-host.ts'
import { accessOfClaim, adviceOn, type ClusterEvent, readEvents, StartProgress, waitOf } from './pod-start.ts'
import { RUN_LABEL } from './pod-template.ts'
import {
  claimOf,
  hasOwnClaims,
  OWN_CLAIM_LABEL,
  type Pod,
  type PodOptions,
  podList,
  podNamed,
  podNames,
  readPods,
  runLabel,
} from './pods.ts'

const POLL_MS = 500
/** A busy API server may fail to list the pods for this long while they start. */
const NO_ANSWER_MS = 60_000
/** After this time, the user is told what the pods are waiting for. */
const TELL_AFTER_MS = 5000

/** Questions about pods are gathered for this long for each pod, and then share one list. */
const GATHER_EACH_MS = 2
/** The time for deleting pods, and what each ten pods add to it. */
const DELETE_SECONDS = 20
const DELETE_TEN_SECONDS = 1

export interface KubernetesOptions {
  readonly runId: string
  /** Null: the pods exist already, and can't be replaced. */
  readonly pods: PodOptions | null
  /** Null: the current one. */
  readonly context: string | null
  readonly namespace: string | null
  /** The pods only clean up after the run with this ID. */
  readonly isCleanup?: boolean
}

/** Creates, finds, replaces and deletes the pods of one run through kubectl, and offers each pod as a host. */
export class KubernetesLauncher implements Launcher {
  #options: KubernetesOptions
  readonly #selector: string
  #context: string | null
  #namespace: string | null
  #pods: readonly Pod[] = []
  /** Settles when the pods of this run exist; null while this command owns none. */
  #created: Promise<unknown> | null = null
  #isReleased = false
  /** The last look at the pods has failed, and the user knows it. */
  #isListFailing = false
  /** The look that `goneOf` has scheduled. It hasn't asked the cluster yet, so its answer is current for all who wait for it. */
  #nextLook: Promise<ReadonlySet<string> | null> | null = null
  /** For a cleanup: the run's pods on nodes that don't answer. They keep their names and their results, and count as hosts that are down. */
  #stranded: readonly string[] = []

  constructor(options: KubernetesOptions) {
    this.#options = options
    this.#context = options.context
    this.#namespace = options.namespace
    this.#selector = `--selector=${RUN_LABEL}=${runLabel(options.runId)}`
  }

  get site(): Site {
    const { pods } = this.#options
    return {
      kind: 'kubernetes',
      context: this.#context,
      namespace: this.#namespace,
      ...(pods?.isReplaced ? { pods } : {}),
    }
  }

  get #flags(): string[] {
    return [
      ...(this.#context === null ? [] : [`--context=${this.#context}`]),
      ...(this.#namespace === null ? [] : [`--namespace=${this.#namespace}`]),
    ]
  }

  /** Throws a PacelineError `KUBERNETES_FAILED` with the message of kubectl. */
  async #kubectl(purpose: string, args: readonly string[], input?: string): Promise<string> {
    const output = await runClient('kubectl', [...this.#flags, ...args], input)
    if (output.code === 0) return output.stdout.toString('utf8')
    const advice = args[0] === 'create' ? adviceOn(output.stderr) : []
    const login = LOGGED_OUT.test(output.stderr) ? [LOG_IN] : []
    throw failed([`Cannot ${purpose}: ${whyFailed(output)}`, ...advice, ...login].join('. '))
  }

  #create(what: string, manifest: object): Promise<string> {
    return this.#kubectl(`create ${what}`, ['create', '-f', '-'], JSON.stringify(manifest))
  }

  async acquire(): Promise<readonly string[]> {
    const { runId, pods } = this.#options
    if (pods === null) return await this.find()
    const { volume } = pods
    await this.#keepContext()
    const all = podNames(runId, pods.agents)
    const former = await this.#list()
    if (this.#options.isCleanup) this.#stranded = former.filter(isStranded).map(({ name }) => name)
    const names = all.filter((name) => !this.#stranded.includes(name))
    const agents = names.length
    if (former.length > this.#stranded.length || agents === 0) {
      const text = `Run "${runId}" still has pods. Fetch its results with "${attachCommand(runId, this.flagsFor())}", or choose another --run-id`
      throw new PacelineError('KUBERNETES_FAILED', text, { exitCode: 4 })
    }
    if (hasOwnClaims(pods) && (await this.#ownClaims()).length > 0) {
      const text = `Run "${runId}" still has volumes. Delete them with "${this.#typed(['delete', 'pvc', this.#selector])}", or choose another --run-id`
      throw new PacelineError('KUBERNETES_FAILED', text, { exitCode: 4 })
    }
    const isOnOneNode = volume !== null && 'claim' in volume && (await this.#needsOneNode(volume.claim, agents))
    this.#options = { ...this.#options, pods: { ...pods, isOnOneNode } }
    if (this.#isReleased) return []
    say(`Starting ${plural(agents, 'pod')}${volume === null ? '' : `, with the volume at ${volume.path}`}`)
    this.#created = this.#create('the pods', podList(runId, { ...pods, isOnOneNode }, names))
    await this.#created
    await this.#untilRunning(agents)
    if (this.#isReleased) return []
    const nodes = new Set(this.#pods.map(({ node }) => node)).size
    if (nodes < agents && !isOnOneNode)
      say(`warning: ${agents} pods run on ${plural(nodes, 'node')}, so some share processors and network`)
    await this.#warnOfOtherRuns()
    return all
  }

  /** A pod can't see the processes of other pods, so only the cluster knows of another run on the same nodes. */
  async #warnOfOtherRuns(): Promise<void> {
    const ofOthers = `--selector=${RUN_LABEL},${RUN_LABEL}!=${runLabel(this.#options.runId)}`
    const listed = this.#kubectl('list the pods', ['get', 'pods', ofOthers, '-o', 'json'])
    const others = await listed.then(readPods).catch(() => [])

    const nodes = new Set(this.#pods.flatMap(({ node }) => node ?? []))
    const near = others
      .filter(({ state, node }) => state === 'running' && nodes.has(node ?? ''))
      .map(({ name }) => name)
    if (near.length > 0)
      say(`warning: the same nodes have another run, whose load may change your figures: ${nameHosts(near)}`)
  }

  /** Pods on a second node would wait forever for a volume that only one node can attach. */
  async #needsOneNode(claim: string, agents: number): Promise<boolean> {
    const access = accessOfClaim(await this.#kubectl('use the claim', ['get', 'pvc', claim, '-o', 'json']))
    if (agents === 1 || access === 'all nodes') return false
    const advice = 'use a ReadWriteMany claim, or --storage-class for one volume per pod'
    if (access === 'one pod') {
      throw failed(
        `The claim "${claim}" is ReadWriteOncePod, so only one of ${agents} pods could mount it. Use --agents 1, or ${advice}`,
      )
    }
    say(
      `warning: the claim "${claim}" is ReadWriteOnce, so all ${agents} pods must run on one node. To measure several nodes, ${advice}`,
    )
    return true
  }

  /** Remembers the current context and namespace, because the user may switch during the run. Inside a cluster there is no context. */
  async #keepContext(): Promise<void> {
    const format = 'jsonpath={.current-context}{"\\n"}{.contexts[0].context.namespace}'
    const { stdout } = await runClient('kubectl', [...this.#flags, 'config', 'view', '--minify', '-o', format])
    const [context, namespace] = stdout.toString('utf8').split('\n')
    this.#context ??= context || null
    this.#namespace ??= namespace || null
  }

  /** Asks the cluster for the run's pods, and remembers them in `#pods`. */
  async #list(): Promise<readonly Pod[]> {
    const pods = readPods(await this.#kubectl('list the pods', ['get', 'pods', this.#selector, '-o', 'json']))
    this.#pods = pods.filter(({ name }) => !this.#stranded.includes(name))
    return this.#pods
  }

  /** Waits until `count` pods run, and says what they wait for. Throws a PacelineError `PODS_NOT_STARTED` with the reason for each pod. */
  async #untilRunning(count: number): Promise<void> {
    const since = performance.now()
    let answeredAt = since
    const progress = new StartProgress()
    const told = new Set<string>()
    for (; !this.#isReleased; await sleep(POLL_MS + Math.min(answeredAt - since, NO_ANSWER_MS) / 20)) {
      const pods = await this.#list().catch((error: unknown) => {
        if (performance.now() - answeredAt > NO_ANSWER_MS) throw error
        return null
      })
      if (pods === null || this.#isReleased) continue
      answeredAt = performance.now()
      if (pods.length < count) throw notStarted(count - pods.length, count, ['They were deleted while they started'])
      const waiting = pods.filter(({ state }) => state !== 'running')
      if (waiting.length === 0) return
      if (answeredAt - since < TELL_AFTER_MS && !waiting.some(({ state }) => state === 'failed')) continue
      const events = await this.#events()
      const stillMs = progress.stillMs(pods, answeredAt)
      const waits = waiting.map((pod) => {
        const { reason, limitMs } = waitOf(pod, events)
        return { name: pod.name, reason: printable(reason), isLate: stillMs >= limitMs }
      })
      const rows = waits.map(({ name, reason }) => [name, reason] as const)
      if (waits.some(({ isLate }) => isLate)) {
        const table = tableOf(rows, 'pod')
        throw notStarted(waits.length, count, [...table, ...adviceOn(table.join('\n'))])
      }
      for (const { targets, text, kind } of sharedProblems(rows)) {
        if (!told.has(kind))
          say([`waiting for ${nameHosts(targets)}: ${text.replace(/\.$/, '')}`, ...adviceOn(text)].join('. '))
        told.add(kind)
      }
    }
  }

  /** Null if they can't be read. */
  async #events(): Promise<ClusterEvent[] | null> {
    return await this.#kubectl('list events', ['get', 'events', '-o', 'json'])
      .then(readEvents)
      .catch(() => null)
  }

  async find(): Promise<readonly string[]> {
    const pods = await this.#list()
    this.#created = Promise.resolve()
    return pods.map(({ name }) => name)
  }

  /**
   * Returns a launcher for each run that has pods. Its run ID is the pods' label, which may differ from the real ID, but selects the same
   * pods.
   */
  async ofAllRuns(): Promise<Launcher[]> {
    const format = `jsonpath={.items[*].metadata.labels.${RUN_LABEL}}`
    const labels = await this.#kubectl('list the pods', ['get', 'pods', `--selector=${RUN_LABEL}`, '-o', format])
    return [...new Set(labels.match(/\S+/g))].map(
      (runId) => new KubernetesLauncher({ ...this.#options, runId, pods: null }),
    )
  }

  async connect(target: string): Promise<Host> {
    if (this.#stranded.includes(target))
      throw new HostError('KUBERNETES_FAILED', target, "the pod's node does not answer")
    const pod = this.#pods.find(({ name }) => name === target)
    if (pod === undefined || pod.isTerminating)
      throw new HostError('KUBERNETES_FAILED', target, `the pod is ${pod ? 'being deleted' : 'gone'}`)
    if (pod.state !== 'running')
      throw new HostError('KUBERNETES_FAILED', target, `the pod is not running: ${printable(pod.reason)}`)
    return new PodHost(pod, this.#flags)
  }

  /**
   * Deletes a lost pod if it is still listed, and otherwise creates it again. A pod that has ended keeps its name until it is deleted, and
   * Kubernetes never has two pods with one name.
   */
  async replace(target: string): Promise<void> {
    const { runId, pods } = this.#options
    if (pods === null || this.#isReleased) return
    if (this.#pods.some(({ name }) => name === target)) {
      await this.#kubectl('delete the pod', ['delete', 'pod', target, '--wait=false', '--ignore-not-found'])
      return
    }
    const created = this.#create('the pod', podNamed(target, runId, pods))
    this.#created = Promise.allSettled([this.#created, created])
    await created
  }

  async release(kept: readonly string[]): Promise<void> {
    this.#isReleased = true
    if (this.#created === null) return
    await this.#created.catch(() => {})
    await this.#delete('pods', [...kept, ...this.#stranded])
    // Without its options, only the cluster knows whether the run has claims.
    const { pods } = this.#options
    const hasClaims = pods === null ? await this.#findsOwnClaims() : hasOwnClaims(pods)
    if (hasClaims) await this.#delete('pvc', kept.map(claimOf))
  }

  /** False, with a warning, if that is unknown. */
  async #findsOwnClaims(): Promise<boolean> {
    try {
      return (await this.#ownClaims()).length > 0
    } catch (error) {
      const list = this.#typed(['get', 'pvc', this.#selector])
      say(`warning: ${describeFailure(error).message}. "${list}" shows whether the run has left any`)
      return false
    }
  }

  async #ownClaims(): Promise<string[]> {
    const selector = `${this.#selector},${OWN_CLAIM_LABEL}`
    const names = await this.#kubectl('list the claims', ['get', 'pvc', selector, '-o', 'name'])
    return names.split('\n').filter(Boolean)
  }

  async #delete(kind: 'pods' | 'pvc', kept: readonly string[]): Promise<void> {
    const args = ['delete', kind, this.#selector]
    if (kept.length > 0) args.push(`--field-selector=${kept.map((name) => `metadata.name!=${name}`).join(',')}`)
    const seconds = DELETE_SECONDS + DELETE_TEN_SECONDS * Math.floor(this.#pods.length / 10)
    await this.#kubectl(`delete the ${kind === 'pvc' ? 'claims' : kind}`, [...args, `--timeout=${seconds}s`]).catch(
      (error: unknown) => say(`warning: ${describeFailure(error).message}. Run "${this.#typed(args)}"`),
    )
  }

  /** A command for the user to copy. */
  #typed(args: readonly string[]): string {
    return ['kubectl', ...this.#flags, ...args].map(shellWord).join(' ')
  }

  async goneOf(targets: readonly string[]): Promise<readonly string[]> {
    this.#nextLook ??= this.#lookSoon()
    const alive = await this.#nextLook
    return alive === null ? [] : targets.filter((target) => !alive.has(target))
  }

  /** The pods that haven't ended; null if that is unknown. Each host may ask, and a list for each would grow with their square. */
  async #lookSoon(): Promise<ReadonlySet<string> | null> {
    await sleep(GATHER_EACH_MS * this.#pods.length)
    this.#nextLook = null
    const pods = await this.#list().catch((error: unknown) => {
      if (!this.#isListFailing)
        say(`warning: it is unknown whether the pods have ended. ${describeFailure(error).message}`)
      return null
    })
    this.#isListFailing = pods === null
    return pods && new Set(pods.filter(({ hasEnded }) => !hasEnded).map(({ name }) => name))
  }

  async whyEnded(targets: readonly string[]): Promise<string | null> {
    const gone = await this.goneOf(targets)
    const causes = gone.map((target) => {
      const pod = this.#pods.find(({ name }) => name === target)
      return pod === undefined ? `${target} was deleted` : `${target} has ended (${printable(pod.reason)})`
    })
    return causes.length === 0 ? null : `The pod ${listed(causes)}`
  }

  flagsFor(): HostFlags {
    return { kubernetes: true, namespace: this.#namespace }
  }
}

function isStranded({ isTerminating, isSilent }: Pod): boolean {
  return isTerminating === true || isSilent === true
}

function failed(text: string): PacelineError {
  return new PacelineError('KUBERNETES_FAILED', text)
}

function notStarted(count: number, all: number, lines: readonly string[]): PacelineError {
  return new PacelineError(
    'PODS_NOT_STARTED',
    [`Cannot start: ${count} of ${all} pods did not start`, ...lines].join('\n'),
  )
}
