/** Creates, finds, replaces and deletes the pods of one run through the user's kubectl, and offers each pod as a host. */

import { setTimeout as sleep } from 'node:timers/promises'
import { PacelineError } from '../../../shared/errors.ts'
import { EXIT_UNAVAILABLE } from '../../../shared/exit-codes.ts'
import { listed, plural } from '../../../shared/format.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { HostError } from '../../../shared/system/host-error.ts'
import { printable } from '../../../shared/width.ts'
import { say } from '../../terminal/say.ts'
import type { Host } from '../remote/host.ts'
import { nameHosts } from '../remote/host-list.ts'
import { attachCommand, type HostFlags, type Launcher, type Site } from '../remote/launcher.ts'
import { untilRunning } from './await-pods.ts'
import { Kubectl } from './kubectl.ts'
import { PodHost } from './pod-host.ts'
import { accessOfClaim } from './pod-start.ts'
import { type Pod, readPods } from './pod-status.ts'
import { RUN_LABEL } from './pod-template.ts'
import {
  claimOf,
  hasOwnClaims,
  OWN_CLAIM_LABEL,
  type PodOptions,
  podList,
  podNamed,
  podNames,
  runLabel,
} from './pods.ts'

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

export class KubernetesLauncher implements Launcher {
  #options: KubernetesOptions
  readonly #selector: string
  readonly #kubectl: Kubectl
  /** As they were last listed, without the stranded ones. */
  #pods: readonly Pod[] = []
  /** Settles when the pods of this run exist; null while this command owns none. */
  #created: Promise<unknown> | null = null
  /** `release` may come at any moment, as after Ctrl-C. No pod is created after it. */
  #isReleased = false
  /** The last list for `goneOf` has failed, and the user knows it. */
  #isListFailing = false
  /** The list that `goneOf` has scheduled. It hasn't asked the cluster yet, so its answer is current for all who wait for it. */
  #nextAlive: Promise<ReadonlySet<string> | null> | null = null
  /** For a cleanup: the run's pods on nodes that don't answer. They keep their names and their results, and count as hosts that are down. */
  #stranded: readonly string[] = []

  constructor(options: KubernetesOptions) {
    this.#options = options
    this.#kubectl = new Kubectl(options.context, options.namespace)
    this.#selector = `--selector=${RUN_LABEL}=${runLabel(options.runId)}`
  }

  get site(): Site {
    const { pods } = this.#options
    return {
      kind: 'kubernetes',
      context: this.#kubectl.context,
      namespace: this.#kubectl.namespace,
      ...(pods?.isReplaced ? { pods } : {}),
    }
  }

  async acquire(): Promise<readonly string[]> {
    const { runId, pods } = this.#options
    if (pods === null) return await this.find()
    const { volume } = pods
    await this.#kubectl.keepContext()
    const all = podNames(runId, pods.agents)

    // Pods or claims of an earlier run with this ID may still have its results or data.
    const former = await this.#list()
    if (this.#options.isCleanup) this.#stranded = former.filter(isStranded).map(({ name }) => name)
    const names = all.filter((name) => !this.#stranded.includes(name))
    const agents = names.length
    if (former.length > this.#stranded.length || agents === 0) {
      const text = `Run "${runId}" still has pods. Fetch its results with "${attachCommand(runId, this.flagsFor())}", or choose another --run-id`
      throw new PacelineError('KUBERNETES_FAILED', text, { exitCode: EXIT_UNAVAILABLE })
    }
    if (hasOwnClaims(pods) && (await this.#ownClaims()).length > 0) {
      const text = `Run "${runId}" still has volumes. Delete them with "${this.#kubectl.commandLine(['delete', 'pvc', this.#selector])}", or choose another --run-id`
      throw new PacelineError('KUBERNETES_FAILED', text, { exitCode: EXIT_UNAVAILABLE })
    }

    const isOnOneNode = volume !== null && 'claim' in volume && (await this.#needsOneNode(volume.claim, agents))
    this.#options = { ...this.#options, pods: { ...pods, isOnOneNode } }
    if (this.#isReleased) return []
    say(`Starting ${plural(agents, 'pod')}${volume === null ? '' : `, with the volume at ${volume.path}`}`)
    this.#created = this.#kubectl.create('the pods', podList(runId, { ...pods, isOnOneNode }, names))
    await this.#created
    await untilRunning(this.#kubectl, { count: agents, list: () => this.#list(), isCancelled: () => this.#isReleased })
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
    const json = this.#kubectl.run('list the pods', ['get', 'pods', ofOthers, '-o', 'json'])
    const others = await json.then(readPods).catch(() => [])

    const nodes = new Set(this.#pods.flatMap(({ node }) => node ?? []))
    const near = others
      .filter(({ state, node }) => state === 'running' && nodes.has(node ?? ''))
      .map(({ name }) => name)
    if (near.length > 0)
      say(`warning: the same nodes have another run, whose load may change your figures: ${nameHosts(near)}`)
  }

  /** Pods on a second node would wait forever for a volume that only one node can attach. */
  async #needsOneNode(claim: string, agents: number): Promise<boolean> {
    const access = accessOfClaim(await this.#kubectl.run('use the claim', ['get', 'pvc', claim, '-o', 'json']))
    if (agents === 1 || access === 'all nodes') return false
    const advice = 'use a ReadWriteMany claim, or --storage-class for one volume per pod'
    if (access === 'one pod') {
      throw new PacelineError(
        'KUBERNETES_FAILED',
        `The claim "${claim}" is ReadWriteOncePod, so only one of ${agents} pods could mount it. Use --agents 1, or ${advice}`,
      )
    }
    say(
      `warning: the claim "${claim}" is ReadWriteOnce, so all ${agents} pods must run on one node. To measure several nodes, ${advice}`,
    )
    return true
  }

  /** Asks the cluster for the run's pods, and remembers them in `#pods`. */
  async #list(): Promise<readonly Pod[]> {
    const pods = readPods(await this.#kubectl.run('list the pods', ['get', 'pods', this.#selector, '-o', 'json']))
    this.#pods = pods.filter(({ name }) => !this.#stranded.includes(name))
    return this.#pods
  }

  async find(): Promise<readonly string[]> {
    const pods = await this.#list()
    this.#created = Promise.resolve()
    return pods.map(({ name }) => name)
  }

  /** Each launcher's run ID is the pods' label, which may differ from the real ID, but selects the same pods. */
  async ofAllRuns(): Promise<Launcher[]> {
    const format = `jsonpath={.items[*].metadata.labels.${RUN_LABEL}}`
    const labels = await this.#kubectl.run('list the pods', ['get', 'pods', `--selector=${RUN_LABEL}`, '-o', format])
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
    return new PodHost(pod, this.#kubectl.flags)
  }

  /** Deletes a lost pod if it is still listed, because it keeps its name until then. Otherwise it creates the pod again. */
  async replace(target: string): Promise<void> {
    const { runId, pods } = this.#options
    if (pods === null || this.#isReleased) return
    if (this.#pods.some(({ name }) => name === target)) {
      await this.#kubectl.run('delete the pod', ['delete', 'pod', target, '--wait=false', '--ignore-not-found'])
      return
    }
    const created = this.#kubectl.create('the pod', podNamed(target, runId, pods))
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

  /** Asks the cluster whether the run has claims of its own. False, with a warning, if it doesn't answer. */
  async #findsOwnClaims(): Promise<boolean> {
    try {
      return (await this.#ownClaims()).length > 0
    } catch (error) {
      const list = this.#kubectl.commandLine(['get', 'pvc', this.#selector])
      say(`warning: ${describeFailure(error).message}. "${list}" shows whether the run has left any`)
      return false
    }
  }

  async #ownClaims(): Promise<string[]> {
    const selector = `${this.#selector},${OWN_CLAIM_LABEL}`
    const names = await this.#kubectl.run('list the claims', ['get', 'pvc', selector, '-o', 'name'])
    return names.split('\n').filter(Boolean)
  }

  async #delete(kind: 'pods' | 'pvc', kept: readonly string[]): Promise<void> {
    const args = ['delete', kind, this.#selector]
    if (kept.length > 0) args.push(`--field-selector=${kept.map((name) => `metadata.name!=${name}`).join(',')}`)
    const seconds = DELETE_SECONDS + DELETE_TEN_SECONDS * Math.floor(this.#pods.length / 10)
    await this.#kubectl
      .run(`delete the ${kind === 'pvc' ? 'claims' : kind}`, [...args, `--timeout=${seconds}s`])
      .catch((error: unknown) =>
        say(`warning: ${describeFailure(error).message}. Run "${this.#kubectl.commandLine(args)}"`),
      )
  }

  async goneOf(targets: readonly string[]): Promise<readonly string[]> {
    this.#nextAlive ??= this.#listAliveSoon()
    const alive = await this.#nextAlive
    return alive === null ? [] : targets.filter((target) => !alive.has(target))
  }

  /** The pods that haven't ended; null if that is unknown. It first waits for more callers, because 1,000 hosts may each ask. */
  async #listAliveSoon(): Promise<ReadonlySet<string> | null> {
    await sleep(GATHER_EACH_MS * this.#pods.length)
    this.#nextAlive = null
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
    return { kubernetes: true, namespace: this.#kubectl.namespace }
  }
}

function isStranded({ isTerminating, isSilent }: Pod): boolean {
  return isTerminating === true || isSilent === true
}
