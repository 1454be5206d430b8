/** How a plan has ended for the command that followed it. */

import type { PlanStatus } from '../../barrier/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import type { ShownMachines } from '../../report/shown.ts'
import type { PlanResults, RunSummary } from '../../results/mod.ts'
import { EXIT_INTERRUPTED } from '../../shared/exit-codes.ts'
import type { KillLogs } from './kill-logs.ts'
import type { Unwritten } from './unwritten.ts'

/** What a launcher has to tell once it has left its peers. A line that begins with a space is a command to copy. */
export interface Aftermath {
  /** How to stop the agents that may still work, and to get the files that haven't arrived. */
  readonly steps: string[]
  /** What may be left of the run's own folder on the storage, and how to remove it. */
  readonly data: string[]
  /** That folder is gone. */
  isRemoved: boolean
}

/** Returns an aftermath to which a launcher can add. */
export function newAftermath(): Aftermath {
  return { steps: [], data: [], isRemoved: false }
}

export interface SessionEnd {
  readonly status: PlanStatus | 'accepted' | 'rejected' | 'lost' | 'interrupted'
  readonly plan: number
  readonly reason: string
  readonly unilateral: boolean
  readonly exit: number
  /** Null with `detach`, or if none could be written. */
  readonly results: Pick<PlanResults, 'dir'> | null
  /** They contain all that is known of the plan, up to its end. */
  readonly isWhole: boolean
  /** Why the result folder isn't whole, if writing it has failed. */
  readonly unwritten?: Unwritten
  /** The plan was aborted in its validation, which removes its own probes. */
  readonly hasWrittenNothing?: boolean
  readonly aftermath?: Aftermath
  /** The agents are out of reach, and may still work on the plan. */
  readonly mayGoOn?: boolean
  /** The agents ended while they were out of reach, so they may have done more than the results say. */
  readonly mayHaveFinished?: boolean
  /** Only without a summary: the agents that hadn't confirmed the abort when the user quit. */
  readonly mayStillWork?: RunSummary['mayStillWork']
  /** With `quorum_lost`: the agents that this command hasn't heard can't go on either. */
  readonly isLostForAll?: boolean
  readonly summary: RunSummary | null
  readonly source?: Plan
  /** Tells this run of the plan from all others. Missing if it never started. */
  readonly planId?: string | undefined
  /** A resume was refused, because needed objects are gone. The others are still there. */
  readonly lacksObjects?: boolean
  /** See `Origin`. */
  readonly isGenerated?: boolean | undefined
  /** The user has only stopped watching, and the plan goes on. */
  readonly isDetached?: boolean
  /** A cause of the end that only the launcher knows, such as the time limit of a job. `reason` includes it. */
  readonly launcherCause?: string
  /** Only with `--servers`: see `withMachineTable`. */
  readonly machines?: ShownMachines | undefined
  /** Only with `--kill`. */
  readonly killLogs?: KillLogs
}

/** The end of a session that was cancelled before a peer was asked for anything. */
export const QUIT_BY_HAND: SessionEnd = {
  plan: 0,
  status: 'interrupted',
  reason: 'cancelled (Ctrl-C)',
  unilateral: false,
  exit: EXIT_INTERRUPTED,
  results: null,
  isWhole: false,
  summary: null,
}
