/** `paceline profile` on a raw device. It only reads, unless `--allow` names that device. */

import { realpath } from 'node:fs/promises'
import {
  checkUnclaimed,
  checkWritable,
  devicePath,
  IoError,
  localPath,
  lookAtDevice,
  resolveContainment,
} from '../../io/mod.ts'
import { type Options, run } from '../arguments/command-table.ts'
import { launch } from '../launch/launch.ts'
import { tellEnd } from '../session/ending.ts'
import { whileAnswering } from '../session/mounts.ts'
import { PacelineError } from '../shared/errors.ts'
import { formatBytes, formatSeconds, withoutZeros } from '../shared/format.ts'
import { say } from '../terminal/say.ts'
import { badTarget } from './own-target.ts'
import { loadOf } from './profile-load.ts'
import { planOfDevice } from './profile-plan.ts'
import { onlyReads } from './profile-stages.ts'

/** The device that a full path stands for; null if it is a folder. On other hosts, `--allow` for the path says that it is a device. */
export async function deviceNamed(place: string, isHere: boolean, allow: readonly string[]): Promise<string | null> {
  const resolved = () => realpath(place).catch(() => place)
  if (isHere) return devicePath(`file://${place}`) ?? devicePath(`file://${await whileAnswering(place, resolved())}`)
  return allow.some((one) => (localPath(one) ?? one) === place) ? place : devicePath(`file://${place}`)
}

/** Returns the exit code. */
export async function profileDevice(
  given: Options<'profile'>,
  device: string,
  runId: string,
  isHere: boolean,
): Promise<number> {
  const { time, size, allow, only } = given
  const writes = allow.length > 0 && !only?.every(onlyReads)
  if (given.buffered)
    throw badTarget('profile', device, 'a raw device is only used with direct I/O. Leave --buffered out')
  if (isHere) checkHere(device, given)

  const target = devicePath(`file://${device}`) === null ? `direct://${device}` : device
  const { text, notes } = planOfDevice({ ...loadOf(given, isHere), target, bytes: size, writes })
  for (const note of notes) say(`note: ${note}`)

  const offer = only === null ? ` With --allow ${device}, it would also write, and destroy the data there.` : ''
  const part = size === null ? device : `the first ${withoutZeros(formatBytes(size))} of ${device}`
  const what = writes ? `It overwrites and reads ${part}. The data there is lost.` : `It only reads ${part}.${offer}`
  return await launch(
    { ...run.schema.parse({}).options, ...given, plan: 'profile.yaml', runId },
    {
      text,
      announcement: `The profile takes about ${withoutZeros(formatSeconds(time / 1000))}. ${what}`,
      tell: (end, id, started) => tellEnd(end, id, started, true),
    },
  )
}

/** The agents check the same, but this needs no run to say what is wrong. */
function checkHere(place: string, { allow, size }: Options<'profile'>): void {
  try {
    const device = lookAtDevice(place)
    checkUnclaimed(device)
    if (allow.length > 0) checkWritable(device, resolveContainment(allow, false))
    if (size === null || size <= device.bytes) return
    throw badTarget('profile', place, `it has only ${formatBytes(device.bytes)}. Use a smaller --size`)
  } catch (error) {
    throw error instanceof IoError ? new PacelineError('BAD_TARGET', error.message, { exitCode: 2 }) : error
  }
}
