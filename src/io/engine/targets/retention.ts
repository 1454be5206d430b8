/**
 * Buckets that keep what is written: they have a retention or a legal hold, or the credentials may not delete objects or their
 * versions. A probe finds that out. A plan that promises a cleanup then stops, and other plans get a warning.
 */

import { IoError, messageOf } from '../../../shared/io-errors.ts'
import { schemeOf } from '../../../shared/schemes.ts'
import { asFolder, isRemote } from '../../../shared/uri.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { hashHex } from '../../../work/random.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { StageContext, StageWork, StoreOptions } from '../../../work/types.ts'
import type { ProbedWrites } from '../../stores/http/probe.ts'
import type { StorageAccess } from '../../stores/remote.ts'
import { RemoteProbe } from '../../stores/remote-probe.ts'
import { isAllowed } from '../../system/containment.ts'

/**
 * Returns the name of the small object or file with which an agent tests a folder. It differs for each agent, because all check one folder
 * at the same time, and for each `mount`, whose cache may list another's probe.
 */
export function probeName({ run, plan, agent }: StageContext, mount = ''): string {
  return `.paceline-probe-${hashHex(`${run}\n${plan}\n${agent}${mount}`)}`
}

/** Headers of S3, Google and Azure that give a new object a retention or a legal hold. */
const KEEPS_OBJECT = /^x-(amz|goog)-object-lock-|^x-ms-(immutability-policy-|legal-hold)/

/** A folder in which an entry of a workload creates objects with such headers. */
interface Hold {
  readonly folder: string
  readonly headers: Readonly<Record<string, string>>
}

function holdsOf(work: StageWork): Hold[] {
  return ('ops' in work ? work.ops : []).flatMap((entry) => {
    const keeping = Object.entries(entry.options?.headers ?? {}).filter(([name]) => KEEPS_OBJECT.test(name))
    if (keeping.length === 0) return []
    return patternsOf(entry).map(({ folder }) => ({ folder, headers: Object.fromEntries(keeping) }))
  })
}

/**
 * Probes whether objects in a plan's buckets can be deleted for good. If not, it stops a plan that has to delete them, and warns other
 * plans.
 */
export class Retention {
  /** The folders that were probed. One that has failed isn't here, so the next stage tries again. */
  readonly #probed = new Map<string, ProbedWrites>()
  /** By their JSON, because stages repeat. */
  readonly #holds = new Map<string, Hold>()
  #cleans = false
  #deletes = false
  /** Set once the plan has to stop. */
  #refusal: IoError | null = null

  readonly #isCleanup: (work: StageWork) => boolean

  constructor(isCleanup: (work: StageWork) => boolean) {
    this.#isCleanup = isCleanup
  }

  /** Notes whether the plan's stages clean up, delete objects, or give them a retention. Call it before the first probe. */
  expect(works: readonly StageWork[]): void {
    this.#cleans ||= works.some(this.#isCleanup)
    for (const hold of works.flatMap(holdsOf)) this.#holds.set(JSON.stringify(hold), hold)
    this.#deletes ||= works.some(
      (work) => 'ops' in work && work.ops.some(({ op }) => OPERATIONS[op].destroys === 'deletes'),
    )
  }

  /** Whether a probe had to stay in this folder, or above it. */
  keeps(uri: string): boolean {
    return [...this.#probed].some(([folder, { kept }]) => kept !== null && uri.startsWith(folder))
  }

  /** Tells whether a delete may leave old versions behind. On object storage, only a probe in this folder or above it can rule that out. */
  mayKeepVersions(uri: string): boolean {
    if (!isRemote(uri)) return false
    if (schemeOf(uri) === 'gs') return true
    return ![...this.#probed].some(([folder, { isVersioned }]) => !isVersioned && uri.startsWith(folder))
  }

  /** Writes, reads and deletes a probe. Throws what `RemoteProbe` throws, or IoError NOT_DELETABLE. After that error, it writes no more probes. */
  async probe(remote: RemoteProbe, folder: string, context: StageContext): Promise<AgentCause | null> {
    if (this.#refusal !== null) throw this.#refusal
    const { probed, hold } = await this.#tryWrites(remote, folder, probeName(context))
    this.#probed.set(folder, probed)
    const { kept } = probed
    if (kept === null) return null
    const left = `${kept.isVersion ? 'a version of ' : ''}${folder}${probeName(context)} (${kept.bytes} bytes)`
    const reason = messageOf(kept.error).replace(/\.$/, '')
    if (!this.#cleans && (kept.isVersion || !this.#deletes)) {
      await kept.read
      return causeOf('PROBE_LEFT', { folder, reason })
    }
    const goOn = this.#cleans ? 'To write anyway and keep the objects, run the plan with --no-cleanup' : ''
    const sentences = [
      `Objects in ${folder} can't be deleted for good: ${reason}`,
      `The plan ${this.#cleans ? 'promises a cleanup' : 'deletes objects'}, so it stops. It has left ${left}`,
      hold === null
        ? 'Use a bucket without a retention or legal hold, and credentials that may delete objects and their versions'
        : `Remove ${Object.keys(hold.headers).join(' and ')} from the headers of the workload`,
      goOn,
    ]
    this.#refusal = new IoError('NOT_DELETABLE', sentences.filter((one) => one !== '').join('. '))
    throw this.#refusal
  }

  /** If the plan promises a cleanup, the headers of each entry get a probe too. `hold`: the one that has kept its probe. */
  async #tryWrites(
    remote: RemoteProbe,
    folder: string,
    name: string,
  ): Promise<{ probed: ProbedWrites; hold: Hold | null }> {
    const plain = await remote.checkWrites(folder, name)
    const holds = plain.kept === null && this.#cleans ? [...this.#holds.values()] : []
    for (const hold of holds.filter((one) => one.folder.startsWith(folder))) {
      const probed = await remote.withHeaders(hold.headers).checkWrites(folder, name)
      if (probed.kept !== null) return { probed, hold }
    }
    return { probed: plain, hold: null }
  }

  /**
   * Probes the folders that aren't known yet, if the plan promises a cleanup. Call it before a stage creates objects in them: the plan may
   * have no validation stage, or a policy that goes on after it. Throws IoError NOT_DELETABLE. The stage itself reports all other problems.
   */
  async guard(
    folders: readonly string[],
    context: StageContext,
    access: StorageAccess,
    options: StoreOptions,
    signal: AbortSignal,
  ): Promise<void> {
    if (!this.#cleans) return
    const remote = new RemoteProbe(access, options, signal)
    for (const folder of folders.filter(isRemote).map(asFolder)) {
      const isKnown = [...this.#probed.keys()].some((above) => folder.startsWith(above))
      if (!isKnown && isAllowed(folder, access.containment)) await this.probe(remote, folder, context).catch(() => {})
      if (this.#refusal !== null) throw this.#refusal
    }
  }
}
