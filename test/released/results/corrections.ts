/** All that today's `paceline report` may say differently about the folder of a release. Any other difference is a fault. */

import type { Difference } from './differences.ts'

export interface Correction {
  readonly why: string
  /** Matches `COMMIT/SCENARIO`. */
  readonly samples: RegExp
  /** Only if the results are made again from the agents' reports, because a file was lost. */
  readonly isOfRebuild?: true
  readonly path: RegExp
  readonly allows: (difference: Difference) => boolean
}

type Allows = Correction['allows']

const isAdded: Allows = ({ released }) => released === undefined
const isRemoved: Allows = ({ today }) => today === undefined
const isAddedOrRemoved: Allows = (difference) => isAdded(difference) || isRemoved(difference)

function becomes(before: unknown, after: unknown): Allows {
  return ({ released, today }) => released === before && today === after
}

/** Both texts are the same without these words. */
function differsIn(words: RegExp): Allows {
  return ({ released, today }) => String(released).replace(words, '') === String(today).replace(words, '')
}

/** Sentences in `notes` that begin with one of these patterns. */
function notes(...starts: readonly string[]): RegExp {
  return new RegExp(`\\.notes\\[(${starts.join('|')})`)
}

/** The different sentences of a check, without the names of their iterations. */
function sentencesIn(text: unknown): string[] {
  const sentences = String(text)
    .split(/; |\. /)
    .filter((one) => !/^and \d+ more$/.test(one))
  return [...new Set(sentences.map((one) => one.replace(/^[a-z][\w-]*(, [\w-]+)*( and \d+ more)?: /, '')))]
}

/** A long text leaves some sentences out, so one of the two may have more. */
const hasSameSentences: Allows = ({ released, today }) => {
  const before = sentencesIn(released)
  const now = sentencesIn(today)
  return before.every((one) => now.includes(one)) || now.every((one) => before.includes(one))
}

const UP_TO_FORMAT_2 = /^(13608b9|a088e70|fc729b4|14a31d5)/
const UP_TO_FORMAT_4 = /^(13608b9|a088e70|fc729b4|14a31d5|fee0bd6|3380ace)/

export const CORRECTIONS: readonly Correction[] = [
  // Verdicts and outcomes
  {
    why: 'A stage in which operations failed, or which lacks an agent that was lost before it, is not complete',
    samples: /^13608b9\/(errors|crash|late)$/,
    path: /^stages\[(misses|read|clean)\]\.outcome$/,
    allows: becomes('complete', 'degraded'),
  },
  {
    why: 'Errors during a fault that the plan asks for are its result, and no reason for doubt',
    samples: /^fee0bd6\/(failover|pause)$/,
    path: /^(answers\[\w+\]\.)?verdict$/,
    allows: becomes('doubtful', 'passed'),
  },
  {
    why: "A load without a fixed rate on saturated CPUs doesn't show what the storage can do",
    samples: /^fee0bd6\/profile$/,
    path: /^(answers\[[\w-]+\]\.)?verdict$/,
    allows: becomes('passed', 'doubtful'),
  },
  {
    why: 'The sum of the rates is too high if agents started far apart',
    samples: /^fee0bd6\/late$/,
    path: /^answers\[read\]\.verdict$/,
    allows: becomes('passed', 'doubtful'),
  },
  {
    why: 'A stage whose command disturbed nothing has the checks of a calm stage',
    samples: /^3380ace\/restart$/,
    path: /^checks\[failover (no_errors|no_pause)\]$/,
    allows: isAdded,
  },

  // Figures
  {
    why: 'A folder that is written again has format 5, the last one whose rules its reports can follow',
    samples: UP_TO_FORMAT_4,
    isOfRebuild: true,
    path: /^format$/,
    allows: ({ today }) => today === 5,
  },
  {
    why: 'The highest latency of several runs is that of the worst run, not their median',
    samples: /^(fee0bd6|3380ace)\/(limits|training)$/,
    isOfRebuild: true,
    path: /^answers.*\.metrics\[max (get|put)\]\.value$/,
    allows: ({ released, today }) => Number(today) > Number(released),
  },
  {
    why: "The time of an agent's command counts from the start of the first agent, as pauses do",
    samples: /^3380ace\/commands$/,
    isOfRebuild: true,
    path: /\.(actions\[works\]\.atMs|recoveries\[works\]\.fromMs)$/,
    allows: becomes(504, 531),
  },
  {
    why: 'The recovery after a command is found in the samples',
    samples: /^fee0bd6\/(commands|failover|pause)$/,
    isOfRebuild: true,
    path: /\.(metrics\[recovery\]$|diagnostics\[RECOVERED\]$|notes\[Recovery took )/,
    allows: isAdded,
  },
  {
    why: 'The longest pause is unknown if operations still failed when the stage ended',
    samples: /^fee0bd6\/lost-data$/,
    isOfRebuild: true,
    path: /\.(metrics|main)\[pause( read| write)?\]$/,
    allows: isRemoved,
  },
  {
    why: 'A warning says that operations still failed when the stage ended',
    samples: /^fee0bd6\/lost-data$/,
    isOfRebuild: true,
    path: /\.(diagnostics\[STILL_FAILING\]$|notes\[Operations on .* were still failing)/,
    allows: isAdded,
  },
  {
    why: 'The load may have written lost objects again, so their number is a lower bound. The answer also has the unknown pause',
    samples: /^fee0bd6\/lost-data$/,
    isOfRebuild: true,
    path: /(^answers\[failover\]|\.diagnostics\[DATA_LOST\])\.text$/,
    allows: differsIn(/at least |No pause|Longest pause unknown/gi),
  },
  {
    why: 'The note about lost objects has that lower bound too',
    samples: /^fee0bd6\/lost-data$/,
    isOfRebuild: true,
    path: notes('(At least )?12 objects lost '),
    allows: isAddedOrRemoved,
  },
  {
    why: 'The headline moves to the front of the metrics: that of the first limit, or a latency if the load is fixed',
    samples: /^fee0bd6/,
    isOfRebuild: true,
    path: /^answers\[[\w-]+\]\.metrics\.order$/,
    allows: ({ released, today }) => {
      const [headline, ...others] = String(today).split(',')
      return (
        others.join() ===
        String(released)
          .split(',')
          .filter((name) => name !== headline)
          .join()
      )
    },
  },

  // Wording
  {
    why: 'More agents are not advised for rounds that were not contested',
    samples: /^3380ace\/check/,
    path: /^checks\[consistency \w+\]\.text$/,
    allows: differsIn(/, or use more agents$/),
  },
  {
    why: 'The warning about queued operations blames nothing, and has no advice beside another bottleneck',
    samples: /^(5405b20a|078be1d3|56aa8953)/,
    isOfRebuild: true,
    path: /\.diagnostics\[WAITED_FOR_LANES(#\d+)?\]\.(text|advice)$/,
    allows: ({ today }) => today === '' || String(today).includes('queued in the client'),
  },
  {
    why: 'Notes and warnings about that queue have the same words',
    samples: /^(5405b20a|078be1d3|56aa8953)/,
    isOfRebuild: true,
    path: /\.(notes|warnings)\[.* % of the operations (waited for a free lane|queued in the client)/,
    allows: isAddedOrRemoved,
  },
  {
    why: 'A pause has the same length, in tenths of a second, in every sentence',
    samples: /^(fee0bd6|3380ace)\/failover$/,
    path: /(\.expectations\[\]\.value|^checks\[failover pause_below\]\.text)$/,
    allows: ({ released, today }) =>
      String(released).replace(/\d\.\d\d/, (seconds) => Number(seconds).toFixed(1)) === today,
  },
  {
    why: 'A check says each sentence once, after the names of the iterations that it is about',
    samples: /^3380ace/,
    path: /^checks\[([\w-]+ )?(client_had_room|complete|in_step|reached_storage)\]\.text$/,
    allows: hasSameSentences,
  },
  {
    why: 'A check names the agents that saw an outage',
    samples: /^3380ace\/errors$/,
    path: /^checks\[misses no_pause\]\.text$/,
    allows: differsIn(/every agent|agent-1, agent-2/),
  },
  {
    why: 'A promise that held in few rounds says how little that shows',
    samples: /^3380ace\/check$/,
    path: /^checks\[.*\]\.text$/,
    allows: differsIn(/; so few rounds can miss even a frequent fault$/),
  },
  {
    why: 'Only the sentence about the recovery says when the rate was back',
    samples: /^(fee0bd6|3380ace)\/(failover|pause)$/,
    isOfRebuild: true,
    path: /\.diagnostics\[PAUSED\]\.(text|values\.rest)$/,
    allows: differsIn(/\. The rate was back after \d s$/),
  },
  {
    why: 'The note about a pause is that shorter sentence too',
    samples: /^(fee0bd6|3380ace)\/(failover|pause)$/,
    isOfRebuild: true,
    path: notes('No (get|read or write) succeeded on any agent'),
    allows: isAddedOrRemoved,
  },
  {
    why: 'The warning about starts that are apart has advice',
    samples: /^(fee0bd6|3380ace)/,
    isOfRebuild: true,
    path: /\.diagnostics\[STARTS_APART\]\.advice$/,
    allows: ({ released }) => released === '',
  },
  {
    why: "The note about starts that are apart has that advice. A short load gets it too, and fio's layout doesn't",
    samples: UP_TO_FORMAT_4,
    isOfRebuild: true,
    path: notes('Agents started up to '),
    allows: isAddedOrRemoved,
  },
  {
    why: 'Agents that failed for the same reason share a note',
    samples: UP_TO_FORMAT_2,
    isOfRebuild: true,
    path: notes('(agent-1, )?agent-\\d failed: sh ended with exit code 3'),
    allows: isAddedOrRemoved,
  },
  {
    why: 'Notes about limits stand with the other notes of their agents',
    samples: UP_TO_FORMAT_2,
    isOfRebuild: true,
    path: /\.notes\.order$/,
    allows: ({ released }) => /Client CPU was saturated|All cores of the host were busy/.test(String(released)),
  },
  {
    why: "The notes of format 1 about missing work give way to today's",
    samples: /^13608b9\/(aborted|crash|late)$/,
    isOfRebuild: true,
    path: notes('partial: ', 'without the work of ', 'agent-\\d was (excluded \\(|stopped at work)'),
    allows: isRemoved,
  },
  {
    why: "Format 1 gets today's notes about missing work and failed operations",
    samples: /^13608b9\/(aborted|crash|late|errors)$/,
    isOfRebuild: true,
    path: notes(
      'Incomplete: ',
      "Results don't include ",
      'agent-\\d (was lost|was excluded because|was stopped before|took no part)',
      '\\d+ of \\d+ gets failed',
    ),
    allows: isAdded,
  },
  {
    why: 'Sentences write a rate as 31,900, like all tables, and not as 31.9k. Rates that add up prove no room',
    samples: /\/diagnose$/,
    isOfRebuild: true,
    path: /^bottlenecks\[.*\.text$/,
    allows: ({ released, today }) =>
      String(released)
        .replace(/, so the storage has room(.*)its limit/, "$1the storage's limit")
        .replace(/([\d.]+)k(?= ops)/g, (_, amount) => Math.round(1000 * amount).toLocaleString('en-US')) === today,
  },
]
