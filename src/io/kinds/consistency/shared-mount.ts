/** Finds out whether all agents of a check have the same mount. Pods of one node may, although each seems to be a host of its own. */

import type { Endpoint } from '../../../work/kinds/consistency/data.ts'
import { faultOfOneMount } from '../../../work/kinds/consistency/one-mount.ts'
import { soleMountTopic } from '../../../work/kinds/consistency/topic.ts'
import type { StageContext } from '../../../work/types.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import { within } from '../../system/clock.ts'

/** How long an agent waits to hear the mounts of the others. After that, the check runs, and its result says if there was only one. */
const HEARING_MS = 3000

/** Returns why the check is refused if all agents have only one mount, of one kernel, that other hosts may share. Null otherwise. */
export async function faultOfSharedMount(
  endpoints: readonly Endpoint[],
  run: string,
  { agent, agents, lateByMs }: Pick<StageContext, 'agent' | 'agents' | 'lateByMs'>,
  channel: Pick<Channel, 'spread' | 'listen' | 'snapshot'>,
): Promise<string | null> {
  // The others have begun, so they have accepted their mounts.
  if (lateByMs !== undefined) return null

  const fault = faultOfOneMount(endpoints)
  const through = fault === null ? null : (endpoints[0]?.through ?? null)
  channel.spread(soleMountTopic, { run, agent, through })
  if (fault === null) return null

  const isShared = Promise.withResolvers<boolean>()
  const compare = (): void => {
    const heard = channel.snapshot(soleMountTopic).filter((one) => one.run === run)
    if (heard.some((one) => one.through !== through)) isShared.resolve(false)
    else if (agents.every((name) => heard.some((one) => one.agent === name))) isShared.resolve(true)
  }
  using _listening = channel.listen(soleMountTopic, compare)
  compare()

  const isRefused = await within(HEARING_MS, isShared.promise).catch(() => false)
  return isRefused ? fault : null
}
