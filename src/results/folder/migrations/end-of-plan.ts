/** Gives the end of a plan its code, in results that have only its `reason`: those up to format 11, and the first of format 12. Pure. */

import { type Blamed, describeEnding, describeLoss, type Ending, schemas } from '../../../barrier/mod.ts'

interface Stored {
  readonly reason?: string | undefined
  readonly ending?: Ending | null | undefined
}

/** Returns a summary, a decision or another record of an end with its `ending`, if it has only a `reason`. */
export function withEnding<Read extends Stored>(read: Read): Read {
  return read.ending != null || !read.reason ? read : { ...read, ending: endingOfOldReason(read.reason) }
}

/** A code only counts if it gives the same words again, so a rebuilt folder keeps its `reason`. */
export function endingOfOldReason(reason: string): Ending {
  const { data } = schemas.ending.safeParse(guessEnding(reason))
  return data !== undefined && describeEnding(data) === reason ? data : { code: 'other', text: reason }
}

const STOPPERS = ['ctrl_c', 'signal', 'program', 'killed_command', 'abort'] as const
const ALONE = /^(.*); no majority agreed on the abort, so the agents in reach stopped by themselves(?:; (.*))?$/s

/** The forms of a reason, each with the ending that its groups give. */
const FORMS: readonly (readonly [RegExp, (...groups: string[]) => unknown])[] = [
  [ALONE, (text, rest = '') => ({ ...stopOf(text), isAlone: true, ...(rest !== '' && { tooFew: tooFewIn(rest) }) })],
  [
    /^(.*); it is unknown how the plan ended for (.*)$/,
    (rest, names = '') => ({ ...endingOfOldReason(rest), unheard: listIn(names) }),
  ],
  [
    /^(.*); (\d+) of (\d+) members answer, but not (.*)$/,
    (rest, _, members, names = '') => ({
      ...endingOfOldReason(rest),
      split: { members: Number(members), ...listIn(names) },
    }),
  ],
  [
    /^(\w+): agent_barrier_timeout \(([\d.]+) s\) passed while (.*)$/,
    (policy, seconds, list = '') => ({
      code: 'barrier_timeout',
      policy,
      timeoutMs: Math.round(Number(seconds) * 1000),
      ...blamedIn(list),
    }),
  ],
  [
    /^(all_or_nothing|majority): (?:\d+ of (\d+) must be ready, but )?(.*)$/,
    (policy, members, list = '') => ({
      code: 'agents_out',
      policy,
      ...(members && { members: Number(members) }),
      ...blamedIn(list),
    }),
  ],
  [/^(only \d+ of .*|no majority of .*)$/, (text) => ({ code: 'too_few', ...tooFewIn(text) })],
  [
    /^the results of stage (.*) together have (\d+) bytes, more than (\d+): /,
    (stage, bytes, most) => ({ code: 'results_too_large', stage, bytes: Number(bytes), bytesMax: Number(most) }),
  ],
  [
    /^large messages didn't pass between (\S+) and (.*) for (\d+) s, so it has no majority(.*)$/,
    (leader, names = '', seconds, trial = '') => {
      const path = { leader, stuck: { message: 'any', forMs: Number(seconds) * 1000 }, ...trialIn(trial) }
      return { code: 'path_blocked', path, ...listIn(names) }
    },
  ],
  [
    /^excluded at sequence (\d+)(?: as (\w+))? by (.*)$/,
    (sequence, as, leader) => ({ code: 'excluded', sequence: Number(sequence), leader, ...(as && { as }) }),
  ],
  [
    /^another peer has taken the name (\S+) in stage (\d+)$/,
    (name, sequence) => ({ code: 'replaced', name, sequence: Number(sequence) }),
  ],
  [/^this peer left the run$/, () => ({ code: 'left_run' })],
  [
    /^lost all peers before the plan had ended(.*)$/,
    (hint) => ({ code: 'peers_lost', ...(hint && { mayHaveFinished: true }) }),
  ],
  [/^no answer from (.*) for a minute, /, (names) => ({ code: 'peers_silent', ...listIn(names) })],
  [
    /^(\S+) cannot resume the run: (.*) \[(\w*)\]$/s,
    (name, message, error) => ({ code: 'resume_refused', name, message, error }),
  ],
]

function guessEnding(reason: string): unknown {
  for (const [form, endingOf] of FORMS) {
    const groups = form.exec(reason)?.slice(1)
    if (groups !== undefined) return endingOf(...groups)
  }
  // Any other text may be the user's, or one of an early release.
  const stop = stopOf(reason)
  return 'text' in stop ? null : stop
}

function stopOf(text: string): object {
  const by = STOPPERS.find((by) => describeEnding({ code: 'stopped', by }) === text)
  return by === undefined ? { code: 'stopped', by: 'abort', text } : { code: 'stopped', by }
}

/** Reads "a, b and 3 more". A comma in brackets separates nothing. */
function listIn(text: string): { agents: string[]; more: number } {
  const [, named = '', more = 0] = /^(.*?)(?: and (\d+) more)?$/.exec(text) ?? []
  return { agents: named === '' ? [] : named.split(/, (?![^(]*\))/), more: Number(more) }
}

function tooFewIn(text: string): object {
  const [, members, list = ''] = / of (\d+) members (?:answered|are reachable \((.*)\))$/.exec(text) ?? []
  const { agents, more } = listIn(list)
  const missing = agents.map((entry) => entry.split(': ')).map(([name, reason]) => ({ name, reason }))
  return { members: Number(members), agents: missing, more }
}

const REASONS: Readonly<Record<string, Blamed['reason']>> = {
  'was lost': 'dead',
  failed: 'failed',
  left: 'left',
  'is not ready': 'straggler',
  'is not reachable': 'unreachable',
}

function blamedIn(text: string): object {
  const { agents, more } = listIn(text)
  const blamed = agents.map((entry) => {
    const [, name = '', deed = '', known = ''] = /^(\S+) ([a-z ]+?)(?: \((.*)\))?$/.exec(entry) ?? []
    return { name, reason: REASONS[deed], ...lossIn(known, name) }
  })
  return { agents: blamed, more }
}

/** Tries each kind of loss with the values in the text. If messages were stuck on all paths of an agent, it was the leader itself. */
function lossIn(text: string, name: string): object | undefined {
  const [, amount, unit] = / for (\d+) (m?s)\b/.exec(text) ?? []
  const forMs = Number(amount) * (unit === 's' ? 1000 : 1)
  const [, leader = name] = /(?:no answer to|didn't reach|connected to|a message of) ([^\s,]+)/.exec(text) ?? []
  const path = { leader, ...trialIn(text) }

  const losses = [
    { hasEnded: true },
    { silentMs: forMs },
    { silentMs: forMs, path },
    { silentMs: forMs, path: { ...path, isHeardByOthers: true } },
    ...(['report', 'ping', 'decision', 'any'] as const).map((message) => ({
      path: { ...path, stuck: { message, forMs } },
    })),
  ] as const
  return losses.find((loss) => describeLoss(loss) === text)
}

function trialIn(text: string): { largePackets?: 'lost' | 'passed' } {
  if (text.endsWith('check its MTU')) return { largePackets: 'lost' }
  return text.endsWith('large packets passed') ? { largePackets: 'passed' } : {}
}
