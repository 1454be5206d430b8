/** How a plan has ended for the command that followed it. */

import { describeEnding, type Ending, type PlanStatus, type StopRequest } from '../../barrier/mod.ts'
import type { Leftover } from '../../criteria/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import type { ShownMachines } from '../../report/shown.ts'
import type { Observation, PlanResults, RunSummary } from '../../results/mod.ts'
import { EXIT_INTERRUPTED, EXIT_OUT_OF_REACH } from '../../shared/exit-codes.ts'
import type { KillLogs } from './kill-logs.ts'
import { Stopped, type StopReason } from './stop.ts'
import type { Unwritten } from './unwritten.ts'

/** What a launcher has to tell once it has left its peers. A line that begins with a space is a command to copy. */
export interface Aftermath {
  /** How to stop the agents that may still work, and to get the files that haven't arrived. */
  readonly steps: string[]
  /** What may be left of the run's own folder on the storage, and how to remove it. */
  readonly data: string[]
  /** That folder is gone. */
  isRemoved: boolean
  /** The run's own folders whose removal has failed. */
  left?: readonly Leftover[]
}

/** Returns an aftermath to which a launcher can add. */
export function newAftermath(): Aftermath {
  return { steps: [], data: [], isRemoved: false }
}

export interface SessionEnd {
  readonly status: PlanStatus | 'accepted' | 'rejected' | 'lost' | 'interrupted'
  readonly plan: number
  readonly reason: string
  /** Only if `reason` is worded from it: the plan has ended, or the user has quit. */
  readonly ending?: Ending | null
  readonly unilateral: boolean
  readonly exit: number
  /** Null with `detach`, or if none could be written. */
  readonly results: Pick<PlanResults, 'dir'> | null
  /** They contain all that is known of the plan, up to its end. */
  readonly isWhole: boolean
  /** Why the result folder isn't whole, if writing it has failed. */
  readonly unwritten?: Unwritten
  /** Only with `unwritten`: the agents that have confirmed that their own result folders are whole. */
  readonly writtenBy?: readonly string[]
  /** The plan was aborted in its validation, which removes its own probes. */
  readonly hasWrittenNothing?: boolean
  /** The lock files that the agents couldn't remove; missing if there are none. `withLeftFiles` brings them into the summary. */
  readonly left?: readonly Leftover[]
  readonly aftermath?: Aftermath
  /** The agents are out of reach, so the plan may go on, or may have ended without this command. */
  readonly mayGoOn?: boolean
  /** Only without a summary: the agents that hadn't confirmed the abort when the user quit. */
  readonly mayStillWork?: RunSummary['mayStillWork']
  /** Only if the summary says until when an agent may work: the plan's clock minus this machine's, ms. Missing if no agent has told it. */
  readonly planAheadMs?: number
  /** With `quorum_lost`: the agents that this command hasn't heard can't go on either. */
  readonly isLostForAll?: boolean
  readonly summary: RunSummary | null
  readonly source?: Plan
  /**
   * The command removes or keeps the run's data itself, and says so. The last lines then offer neither `--cleanup-run` nor `--resume`, and
   * don't conclude from the plan what has become of the data.
   */
  readonly commandHandlesData?: boolean
  /** Tells this run of the plan from all others. Missing if it never started. */
  readonly planId?: string | undefined
  /** A resume was refused, because needed objects are gone. The others are still there. */
  readonly lacksObjects?: boolean
  /** See `Origin`. */
  readonly isGenerated?: boolean | undefined
  /** The user has only stopped watching, and the plan goes on. */
  readonly isDetached?: boolean
  /** Sentences about the end that only the command or its launcher knows, such as the time limit of a job. `reason` includes them. */
  readonly additions?: readonly string[]
  /** Lines with the end of what failed commands have printed. They are private, so only the screen gets them. */
  readonly failedOutput?: readonly string[]
  /** Only with `--servers`: see `withFolderDetails`. */
  readonly machines?: ShownMachines | undefined
  /** What the followed agents saw of elections and connections: see `withFolderDetails`. */
  readonly observed?: readonly Observation[]
  /** The command's own local agents that a signal has ended, before the command stopped any. */
  readonly killedHere?: readonly string[]
  /** Only with planned faults. */
  readonly killLogs?: KillLogs
}

/** Returns the end with one more sentence about it, which has no full stop. */
export function withAddition(end: SessionEnd, sentence: string): SessionEnd {
  return { ...end, reason: `${end.reason}. ${sentence}`, additions: [...(end.additions ?? []), sentence] }
}

const STOPPERS = { SIGINT: 'ctrl_c', SIGTERM: 'signal', SIGHUP: 'signal', program: 'program' } as const

/** Returns the reason of a stop as the agents and the results know it. */
export function stopRequest(reason: StopReason): StopRequest {
  return { code: 'stopped', by: STOPPERS[reason] }
}

/** The fields of an end without a plan and without results. */
export const NO_RESULTS = { plan: 0, unilateral: false, results: null, isWhole: false, summary: null } as const

/** Returns the end of a command that was stopped, and didn't wait for the end of a plan. */
export function quitBy(reason: StopReason): SessionEnd {
  const ending = stopRequest(reason)
  return { ...NO_RESULTS, status: 'interrupted', reason: describeEnding(ending), ending, exit: EXIT_INTERRUPTED }
}

/** For the `catch` of a step before the plan: returns the end of the command if `error` is its stop, and throws any other. */
export function quitIfStopped(error: unknown): SessionEnd {
  if (!(error instanceof Stopped)) throw error
  return quitBy(error.by)
}

/** The fields of an end at which the command reaches no agent, and doesn't know what becomes of the plan. */
export const OUT_OF_REACH = { status: 'lost', exit: EXIT_OUT_OF_REACH, mayGoOn: true } as const
