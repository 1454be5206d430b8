/** Words the end of a plan: the documented `reason` of results, events and `--json`. No code reads these texts. Pure. */

import { majorityOf } from './plan/policy.ts'
import type { Blamed, Ending, EndingOf, Loss, PathFault, TooFew } from './protocol/endings.ts'
import { NAMED_MAX } from './protocol/names.ts'

/** How a plan has ended if the agents that heard the abort got no decision. */
export const STOPPED_ALONE = 'no majority agreed on the abort, so the agents in reach stopped by themselves'

const MAY_HAVE_FINISHED =
  '. If only this machine was cut off, they may have finished it: look into their own result folders'

/** A shorter silence is only the time between two heartbeats. */
const REFUSING_MS_MIN = 3000

const STOPS = {
  ctrl_c: 'cancelled (Ctrl-C)',
  signal: 'cancelled by a signal',
  program: 'cancelled by the program that started it',
  killed_command: 'the command that started the run was killed',
  abort: 'aborted by hand',
} as const

const DEEDS = {
  dead: 'was lost',
  failed: 'failed',
  left: 'left',
  straggler: 'is not ready',
  unreachable: 'is not reachable',
} as const

/** Says why a plan didn't complete. Empty for null: it has completed, or still runs. */
export function describeEnding(ending: Ending | null): string {
  if (ending === null) return ''
  switch (ending.code) {
    case 'stopped': {
      const { by, text = STOPS[by], isAlone, tooFew } = ending
      return `${text}${isAlone ? `; ${STOPPED_ALONE}` : ''}${tooFew ? `; ${describeTooFew(tooFew)}` : ''}`
    }
    case 'agents_out':
    case 'barrier_timeout':
      return `${ending.policy}: ${describeBarrier(ending)}`
    case 'results_too_large':
      return `the results of stage ${ending.stage} together have ${ending.bytes} bytes, more than ${ending.bytesMax}: use fewer agents or a shorter stage`
    case 'too_few':
      return describeTooFew(ending) + describeUnheard(ending)
    case 'path_blocked': {
      const { path, agents, more } = ending
      const seconds = Math.floor((path.stuck?.forMs ?? 0) / 1000)
      const what = `large messages didn't pass between ${path.leader} and ${listOf(agents, more)} for ${seconds} s`
      return `${what}, so it has no majority${describeTrial(path)}${describeUnheard(ending)}`
    }
    case 'excluded':
      return `excluded at sequence ${ending.sequence}${ending.as ? ` as ${ending.as}` : ''} by ${ending.leader}`
    case 'replaced':
      return `another peer has taken the name ${ending.name} in stage ${ending.sequence}`
    case 'left_run':
      return 'this peer left the run'
    case 'peers_lost':
      return `lost all peers before the plan had ended${ending.mayHaveFinished ? MAY_HAVE_FINISHED : ''}`
    case 'peers_silent':
      return `no answer from ${listOf(ending.agents, ending.more)} for a minute, although connected; see "paceline status"`
    case 'resume_refused':
      return `${ending.name} cannot resume the run: ${ending.message} [${ending.error}]`
    case 'other':
    case 'not_started':
      return ending.text
    case 'meeting_failed':
      return describeBlamed(ending)
    case 'data_too_large':
      return `the data of all members has more than ${ending.bytesMax} bytes`
    case 'older_group':
      return 'an older group of the same name is running'
  }
}

/** Lists the first few items, and counts the others together with `more`. */
function listOf(items: readonly string[], more: number): string {
  const rest = more + Math.max(0, items.length - NAMED_MAX)
  return items.slice(0, NAMED_MAX).join(', ') + (rest > 0 ? ` and ${rest} more` : '')
}

/** Says why a barrier couldn't be released, without its policy. */
export function describeBarrier(ending: EndingOf<'agents_out' | 'barrier_timeout'>): string {
  const who = describeBlamed(ending) + describeSplit(ending, 'members')
  if (ending.code === 'barrier_timeout')
    return `agent_barrier_timeout (${ending.timeoutMs / 1000} s) passed while ${who}`

  const { members } = ending
  return members === undefined ? who : `${majorityOf(members)} of ${members} must be ready, but ${who}`
}

/** Returns a text such as "a failed, b is not ready". */
function describeBlamed({ agents, more }: { readonly agents: readonly Blamed[]; readonly more: number }): string {
  const sentences = agents.map((one) => {
    const known = describeLoss(one)
    return `${one.name} ${DEEDS[one.reason]}${known && ` (${known})`}`
  })
  return listOf(sentences, more)
}

/** Returns the end of a sentence that names the members that don't answer, if there are several. `noun`: what it calls members. */
export function describeSplit({ split }: Pick<EndingOf<'agents_out'>, 'split'>, noun: string): string {
  if (split === undefined) return ''
  const { members, agents, more } = split
  return `; ${members - agents.length - more} of ${members} ${noun} answer, but not ${listOf(agents, more)}`
}

function describeTooFew({ members, agents, more }: TooFew): string {
  if (agents.length === 0) return `no majority of ${members} members answered`

  const missing = agents.map(({ name, reason }) => `${name}: ${reason}`)
  return `only ${members - agents.length - more} of ${members} members are reachable (${listOf(missing, more)})`
}

/** Returns the end of a sentence that names the agents whose fate is unknown. Empty if there are none. */
export function describeUnheard({ unheard }: Pick<EndingOf<'too_few'>, 'unheard'>): string {
  return unheard === undefined ? '' : `; it is unknown how the plan ended for ${listOf(unheard.agents, unheard.more)}`
}

/** Says how a member was lost, such as "its process ended" or "no answer for 60 s". Empty if nothing is known. */
export function describeLoss({ hasEnded, silentMs, isRefusing, path }: Loss): string {
  if (hasEnded) return 'its process ended'
  if (isRefusing)
    return `its host refuses connections${(silentMs ?? 0) < REFUSING_MS_MIN ? '' : `; no answer for ${showMs(silentMs ?? 0)}`}`
  if (path !== undefined) return `${describePath(path, silentMs)}${describeTrial(path)}`
  return silentMs === undefined ? '' : `no answer for ${showMs(silentMs)}`
}

/** The text follows the member's name, so with that of the leader it names both ends of the path. */
function describePath({ leader, stuck, isHeardByOthers }: PathFault, silentMs = 0): string {
  if (stuck === undefined) {
    const others = isHeardByOthers ? ', although other agents heard it: check the path between these two' : ''
    return `no answer to ${leader} for ${showMs(silentMs)}${others}`
  }
  const what = {
    report: `its report didn't reach ${leader}`,
    ping: `it was connected to ${leader}, but its pings didn't arrive`,
    decision: `a message of ${leader} with the plan or its results didn't reach it`,
    any: "large messages didn't pass between it and most other agents",
  }
  return `${what[stuck.message]} for ${showMs(stuck.forMs)}`
}

/** Returns the result of the path's trial with large packets, as the end of a sentence. Empty without a trial. */
function describeTrial({ largePackets }: PathFault): string {
  if (largePackets === undefined) return ''
  return largePackets === 'lost'
    ? '; a trial shows that the path loses large packets: check its MTU'
    : '; the last trial of the path with large packets passed'
}

function showMs(ms: number): string {
  return ms < 1000 ? `${ms} ms` : `${Math.floor(ms / 1000)} s`
}
