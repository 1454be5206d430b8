/** Checks the block devices that a plan uses on this agent, holds them while stages write to them, and describes them to the submitter. */

import os from 'node:os'
import { IoError, orElse } from '../../../shared/io-errors.ts'
import { devicePath } from '../../../shared/system/paths.ts'
import { deviceTopic, TEXT_CHARS_MAX } from '../../../work/channel/devices.ts'
import type { SeenDevice } from '../../../work/results/result-schema.ts'
import type { Containment, PastStage, StageContext, StageResult, WorkloadOp } from '../../../work/types.ts'
import {
  type Device,
  describeDevice,
  describeMarks,
  globalIdOf,
  isSameDevice,
  lookAtDevice,
  marksOf,
} from '../../stores/device/device.ts'
import {
  allowedDevice,
  checkUnused,
  checkWritable,
  type HeldDevice,
  holdDevice,
  type Writer,
} from '../../stores/device/hold.ts'
import type { Region } from '../../stores/device/partitions.ts'
import { now } from '../../system/clock.ts'
import type { Channel } from '../channel/channel.ts'

const STABLE_NAMES = '/dev/disk/by-id'

/** The whole blocks of an op on its device. */
export interface OpRegion extends Region {
  readonly op: WorkloadOp
  readonly path: string
}

const nameOf = (uri: string): string => devicePath(uri) ?? uri

export class PlanDevices {
  readonly #containment: Containment
  readonly #channel: Channel
  /** By the device's number, because it may have several names. `sequence`: of the last stage that writes to it. */
  readonly #held = new Map<string, { readonly held: HeldDevice; readonly sequence: number }>()
  /** By path: the description that the submitter is still to get, or null once it has been sent. */
  readonly #unsent = new Map<string, string | null>()
  /** By the name in the plan: the latest look at each device that is known to be the right one. */
  readonly #recognized = new Map<string, SeenDevice>()
  /** By the name in the plan: see `globalIdOf`. */
  readonly #ids = new Map<string, string>()
  /** The stages before this process came back. */
  readonly #past: PastStage[] = []

  constructor(containment: Containment, channel: Channel) {
    this.#containment = containment
    this.#channel = channel
  }

  recall(stages: readonly PastStage[]): void {
    this.#past.push(...stages)
    // A stage that was armed before this process knew its past couldn't compare its device with the former one.
    if (stages.length > 0) this.#recognized.clear()
  }

  /** Returns a device for a stage that only reads. Throws IoError if it is missing, forbidden, in use, or another one since a restart. */
  look(uri: string): Device {
    return this.#admit(uri, allowedDevice(uri, this.#containment))
  }

  #admit(uri: string, device: Device): Device {
    const name = nameOf(uri)
    const seen = { name, ...marksOf(device) }
    if (this.#recognized.has(name) || this.#recognizes(device, seen)) this.#recognized.set(name, seen)
    checkUnused(device)
    this.#ids.set(name, globalIdOf(device))
    if (!this.#unsent.has(device.path)) this.#unsent.set(device.path, describeDevice(device))
    return device
  }

  /** Whether the name surely means the same device as before this process came back. Throws IoError if it means another one. */
  #recognizes(device: Device, seen: SeenDevice): boolean {
    const { name } = seen
    for (const stage of this.#past.toReversed()) {
      const former = stage.ownResult()?.rawDevices?.find((one) => one.name === name)
      if (former === undefined) continue
      if (isSameDevice(former, seen)) return true
      throw new IoError(
        'NOT_REACHABLE',
        `${name} is another device since this agent came back: it was "${describeMarks(former)}", and now ${describeDevice(device)}. ` +
          `Use a name in ${STABLE_NAMES}, which survives a restart`,
      )
    }
    // No result describes the device. Names such as /dev/sdb only change when the host restarts.
    const [first] = this.#past
    const isSameBoot = first === undefined || 1000 * orElse(os.uptime, 0) > now() - first.startAt
    return isSameBoot || name.startsWith(`${STABLE_NAMES}/`)
  }

  /**
   * Throws IoError unless the device is known to be the one from before a restart. Call it after `hold`, unless something else shows that.
   */
  checkRecognized(uri: string): void {
    if (this.#recognized.has(nameOf(uri))) return
    throw new IoError(
      'NOT_ALLOWED',
      `This host has restarted, and no result says which disk ${nameOf(uri)} was before, so nothing is written to it. ` +
        `Use a name in ${STABLE_NAMES}, or begin the plan with a validation stage`,
    )
  }

  /** What a stage's result must carry for a later process. */
  forResult(): Pick<StageResult, 'rawDevices'> {
    return this.#recognized.size === 0 ? {} : { rawDevices: [...this.#recognized.values()] }
  }

  /** The global IDs of all devices that this process has looked at. The agents compare them, to learn which hosts share a device. */
  get ids(): { name: string; id: string }[] {
    return [...this.#ids].map(([name, id]) => ({ name, id }))
  }

  /** Checks and holds a device for a stage that writes. It stays held until a stage starts that doesn't ask for it. Throws IoError. */
  async hold(
    uri: string,
    { run, sequence }: StageContext,
    writer: Writer = 'engine',
  ): Promise<Omit<HeldDevice, 'release'>> {
    // The fio job of a user's own plan may read any path, so its refusal may say what the device contains.
    const mayRead = writer === 'fio' && this.#containment.planPlaces !== undefined
    const device = mayRead ? this.#admit(uri, lookAtDevice(uri)) : this.look(uri)
    checkWritable(device, this.#containment, writer)
    const held = this.#held.get(device.number)?.held ?? (await holdDevice(device, this.#containment, run, writer))
    this.#held.set(device.number, { held, sequence })
    held.lost.throwIfAborted()
    return { device, lost: held.lost }
  }

  /** Sends the descriptions of new devices to the submitter. Call it once the plan has started: nobody listens before. */
  tell(agent: string): void {
    for (const [path, text] of this.#unsent) {
      if (text !== null) this.#channel.send(deviceTopic, { agent, path, text: text.slice(0, TEXT_CHARS_MAX) })
      this.#unsent.set(path, null)
    }
  }

  /** Tells the submitter at once about another place that only this agent knows, unless it has done so. */
  tellPlace(agent: string, path: string, text: string): void {
    if (this.#unsent.has(path)) return

    this.#unsent.set(path, null)
    this.#channel.send(deviceTopic, { agent, path, text: text.slice(0, TEXT_CHARS_MAX) })
  }

  /** Releases what only earlier stages need. All agents have ended those, so none of them relies on this agent's hold any more. */
  releaseBefore(next: number): void {
    for (const [number, { held, sequence }] of this.#held) {
      if (sequence >= next) continue
      held.release()
      this.#held.delete(number)
    }
  }
}
