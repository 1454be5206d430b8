/** `paceline profile` on a raw device. It only reads, unless `--allow` names that device. */

import { formatBytes, formatSeconds, withoutZeros } from '../../../shared/format.ts'
import type { Options } from '../../arguments/command-table.ts'
import { launch } from '../../launch/launch.ts'
import { tellEnd } from '../../session/ending.ts'
import { say } from '../../terminal/say.ts'
import { adviceOnFill, badTarget, checkLocalDevice, deviceUri, type Target } from '../own-target.ts'
import { profileLoadOf } from './load.ts'
import { planOfDevice } from './plan.ts'
import { onlyReads } from './stages.ts'

/** Runs `paceline profile` on a raw device, and returns the exit code. It only reads, unless `--allow` names the device. */
export async function profileDevice(given: Options<'profile'>, target: Target): Promise<number> {
  const { time, size, allow, only } = given
  const { place: device, isHere, command } = target
  const writes = allow.length > 0 && !only?.every(onlyReads)
  if (given.buffered)
    throw badTarget('profile', device, 'a raw device is only used with direct I/O. Leave --buffered out')

  const bytes = isHere ? checkLocalDevice(device, allow).bytes : Number.POSITIVE_INFINITY
  if ((size ?? 0) > bytes) throw badTarget('profile', device, `it has only ${formatBytes(bytes)}. Use a smaller --size`)

  const { text, notes } = planOfDevice({
    ...profileLoadOf(given, isHere),
    target: deviceUri(device),
    bytes: size,
    writes,
  })
  for (const note of notes) say(`note: ${note}`)

  const offer = only === null ? ` With --allow ${device}, it would also write, and destroy the data there.` : ''
  const part = size === null ? device : `the first ${withoutZeros(formatBytes(size))} of ${device}`
  const what = writes ? `It overwrites and reads ${part}. The data there is lost.` : `It only reads ${part}.${offer}`
  return await launch(command, {
    text,
    announcement: `The profile takes about ${withoutZeros(formatSeconds(time / 1000))}. ${what}`,
    tell: (end, id, started) =>
      tellEnd(end, id, started, writes || end.status !== 'completed' ? [] : adviceOnFill([target], size)),
  })
}
