/**
 * Remembers the mount that each target is on, so that no stage writes into an empty mount point. The next agents keep a copy for a
 * process that comes back, and results keep one for `--resume`.
 */

import { IoError, orElse } from '../../../shared/io-errors.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import { parseUri } from '../../../shared/uri.ts'
import { mountsTopic, TARGETS_MAX } from '../../../work/channel/mounts.ts'
import type { mountSchema } from '../../../work/results/evidence.ts'
import type { Data } from '../../../work/results/result-values.ts'
import type { StageContext, StageResult } from '../../../work/types.ts'
import { mountOf } from '../../stores/mounts.ts'
import { sleep } from '../../system/clock.ts'
import type { Channel } from '../channel/channel.ts'
import { nextAgents, WITNESSES } from '../channel/handover.ts'
import { volumeMarks } from './volume-marks.ts'

/** The first stage may start before another agent listens, so news is sent again after this time, ms. */
const AGAIN_MS = 1000
const RESUME_ADVICE = 'Mount the former volume, and resume again. To test another one, run the plan from its start'

/** A target's mount. `marks` identify its volume, such as a UUID. `mountPoint` is empty if the system doesn't show its mounts. */
type Known = Data<typeof mountSchema>

export class KnownMounts {
  readonly #channel: Channel
  readonly #mountOf: typeof mountOf
  readonly #readsMarks: boolean
  readonly #known = new Map<string, Known>()
  /** What a former process has found, until this one finds the same. */
  #inherited: readonly Known[] = []
  /** Whether the next agents, and a final result, have all that is known. */
  #isSentToAgents = true
  #isInResult = true

  /** `readsMarks`: each look compares the volume's marks. That reads the device, so without it only the look after a command does. */
  constructor(channel: Channel, find = mountOf, readsMarks = true) {
    this.#readsMarks = readsMarks
    this.#channel = channel
    this.#mountOf = find
  }

  /** Remembers the mount of a target's folder. Only the first look at a target counts. */
  note(uri: string, folder: string): void {
    if (!this.#known.has(uri) && this.#known.size < TARGETS_MAX) this.#learn(this.#look(uri, folder))
  }

  /** Remembers the mounts of a stage's folders, which may differ from those of the targets. Call it when the folders have answered. */
  noteFolders(uris: readonly string[]): void {
    for (const uri of uris) {
      // Half of the room stays free for targets.
      if (this.#known.size >= TARGETS_MAX / 2) return
      if (this.#known.has(uri)) continue

      const folder = folderOf(uri)
      const mountPoint = folder === null ? undefined : this.#mountOf(folder)?.mountPoint
      const isCovered = this.#known.values().some((one) => one.mountPoint === mountPoint && uri.startsWith(one.uri))
      if (folder !== null && !isCovered) this.note(uri, folder)
    }
  }

  /** Looks at all mounts again after a command of the plan, which may have mounted other volumes. */
  noteCommand(): void {
    this.fault([...this.#known.keys()], true)
  }

  /** Returns the known mounts as a field of a result; nothing once a final result has all that is known. */
  forResult(isFinal: boolean): Pick<StageResult, 'mounts'> {
    if (this.#isInResult) return {}
    this.#isInResult = isFinal
    return { mounts: [...this.#known.values()] }
  }

  /**
   * Checks that the targets are on the same storage as in an earlier attempt, for `--resume` and `--cleanup-run`. Call it when the folders
   * have answered. Throws IoError OTHER_STORAGE.
   */
  checkSameAs(former: readonly Known[], isSameHost: boolean, advice = RESUME_ADVICE): void {
    for (const known of former.filter(({ mountPoint }) => mountPoint !== '')) {
      const found = this.#look(known.uri, folderOf(known.uri) ?? known.folder)
      // A spare host has disks of its own, but must mount the same servers.
      const marks = isSameHost ? known.marks : { source: known.marks.source ?? '' }
      const change = found.mountPoint === '' ? "this agent can't read its mounts" : changeOf({ ...known, marks }, found)
      if (change === undefined) continue

      throw new IoError('OTHER_STORAGE', `${known.folder} is not on its former storage: ${change}. ${advice}`)
    }
  }

  #look(uri: string, folder: string, readsMarks = true): Known {
    const mount = this.#mountOf(folder)
    const { mountPoint = '', fileSystem = '' } = mount ?? {}
    return { uri, folder, mountPoint, fileSystem, marks: mount && readsMarks ? volumeMarks(mount) : {} }
  }

  #learn(found: Known): void {
    this.#known.set(found.uri, found)
    this.#isInResult = false
    this.#isSentToAgents = false
  }

  /** Replaces the known mounts by those that this agent's former process has found. Call it after the handover. */
  inherit(agent: string): void {
    this.#inherited = this.#channel.snapshot(mountsTopic).find((one) => one.agent === agent)?.all ?? []
    for (const one of this.#inherited) this.#known.set(one.uri, one)
    this.#isSentToAgents = false
  }

  /** Returns an error if the volume of one of these targets is no longer mounted; otherwise null. It doesn't wait for the storage. */
  fault(uris: readonly string[], readsMarks = this.#readsMarks): IoError | null {
    for (const known of uris.flatMap((uri) => this.#known.get(uri) ?? [])) {
      const { uri, folder, mountPoint } = known
      const found = this.#look(uri, folder, readsMarks)
      if (found.mountPoint === '') continue
      const change = changeOf(known, found)
      // A command of the plan may mount a volume, or another one in its place. After a restart, nobody has asked for that.
      const isReplaced = found.mountPoint === mountPoint && !this.#inherited.includes(known)
      const isMountedBelow = found.mountPoint.length > mountPoint.length
      if (change === undefined) this.#inherited = this.#inherited.filter((one) => one !== known)
      else if (isReplaced || isMountedBelow) this.#learn(this.#look(uri, folder))
      else {
        const advice =
          'The stage has written nothing. Mount the volume; after a restart, do that before the agent starts'
        return new IoError('NOT_REACHABLE', `The volume of ${folder} is not mounted: ${change}. ${advice}`)
      }
    }
    return null
  }

  /** Sends the known mounts to the next agents if there is news. Call it when a stage starts. */
  tell(context: StageContext, closing: AbortSignal): void {
    if (this.#isSentToAgents) return
    this.#isSentToAgents = true
    const state = { agent: context.agent, sequence: context.sequence, all: [...this.#known.values()] }
    const send = (): void => this.#channel.send(mountsTopic, state, nextAgents(context, WITNESSES))
    send()
    sleep(AGAIN_MS, closing).then(send, () => {})
  }
}

/** Returns a URI's path without links. Null for object storage, and for a place about which the stage itself will complain. */
function folderOf(uri: string): string | null {
  return orElse(() => (kindOf(uri) === 'files' ? resolvePath(parseUri(uri).path) : null), null)
}

/** Says how a mount has changed. Undefined if nothing shows that these are two file systems. */
function changeOf({ mountPoint, fileSystem, marks }: Known, found: Known): string | undefined {
  if (found.mountPoint !== mountPoint || found.fileSystem !== fileSystem)
    return `it was on ${fileSystem} at ${mountPoint}, and is now on ${found.fileSystem} at ${found.mountPoint}`
  const name = Object.keys(marks).find((one) => marks[one] && found.marks[one] && marks[one] !== found.marks[one])
  return (
    name && `${mountPoint} has another file system, whose ${name} is ${found.marks[name]} instead of ${marks[name]}`
  )
}
