/** How a run has turned out for the command that followed it: its plan was refused, goes on without the command, or has ended. */

import { describeEnding, type Ending, type PlanStatus, type StopRequest } from '../../barrier/mod.ts'
import type { Leftover } from '../../criteria/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import type { ShownMachines } from '../../report/shown.ts'
import type { Observation, RunSummary } from '../../results/mod.ts'
import { EXIT_INTERRUPTED, EXIT_OUT_OF_REACH } from '../../shared/exit-codes.ts'
import type { KillLogs } from './kill-logs.ts'
import { Stopped, type StopReason } from './stop.ts'
import type { Unwritten } from './unwritten.ts'

/**
 * `is` says whether the plan is over, and `status` how it came to that. Besides the statuses of a plan, there are those of the command:
 * `lost` if it has lost contact with the agents, and `interrupted` if the user has quit before the plan's end.
 */
export type Outcome = Refused | GoesOn | Ended

/** The agents haven't accepted the plan, or the storage of a resumed one. */
interface Refused extends Facts {
  readonly is: 'refused'
  readonly status: 'rejected'
  /** A resume was refused, because needed objects are gone. The others are still there. */
  readonly lacksObjects?: boolean
}

/** The plan may go on, or may have ended without this command. So nothing of it is removed, or marked as ended. */
interface GoesOn extends Facts {
  readonly is: 'goes_on'
  /** `accepted`: with `--detach`. */
  readonly status: 'accepted' | 'lost' | 'interrupted'
  /** The user has only stopped watching. */
  readonly isDetached?: boolean
}

/** The plan has ended, or the user has stopped it and quit before its end (`interrupted`). */
interface Ended extends Facts {
  readonly is: 'ended'
  readonly status: PlanStatus | 'lost' | 'interrupted'
}

interface Facts {
  /** The number of the plan; 0 if it wasn't accepted. */
  readonly plan: number
  readonly reason: string
  /** The code and the values behind `reason`. Only if the plan has ended, or the user has quit. */
  readonly ending?: Ending | null
  /** Sentences about the end that only the command or its launcher knows, such as the time limit of a job. `reason` includes them. */
  readonly additions?: readonly string[]
  /** An agent has gone on alone, without a quorum. */
  readonly unilateral: boolean
  readonly exit: number

  readonly summary: RunSummary | null
  /** The result folder; null if none was written. It is whole if it has all that is known of the plan, up to its end. */
  readonly results: { readonly dir: string; readonly isWhole: boolean } | null
  /** Why the result folder is missing or isn't whole, if writing it has failed. */
  readonly unwritten?: Unwritten

  /** The plan that was submitted. */
  readonly source?: Plan
  /** Tells this run of the plan from all others. Missing if it never started. */
  readonly planId?: string | undefined
  /** A command such as `load` has made the plan, so the user has no file of it. */
  readonly isGenerated?: boolean | undefined

  /** The lock files that the agents couldn't remove. */
  readonly locks?: readonly Leftover[]
  readonly aftermath?: Aftermath | undefined
  /**
   * The command removes or keeps the run's data itself, and says so. The last lines then offer neither `--cleanup-run` nor `--resume`, and
   * don't conclude from the plan what has become of the data.
   */
  readonly commandHandlesData?: boolean
  readonly details?: Details
}

/** What a launcher has to tell once it has left its peers. A line that begins with a space is a command to copy. */
export interface Aftermath {
  /** How to stop the agents that may still work, and to get the files that haven't arrived. */
  readonly steps: string[]
  /** What may be left of the run's own folder on the storage, and how to remove it. */
  readonly data: string[]
  /** The run's own folder on the storage is gone. */
  isRemoved: boolean
  /** The run's own folders whose removal has failed. */
  readonly left: Leftover[]
}

/** What the last screen shows beside the results. No verdict depends on it. */
export interface Details {
  /** Lines with the end of what failed commands have printed. They are private. */
  readonly failedOutput?: readonly string[] | undefined
  /** The agents that haven't confirmed the abort, with `until` on this machine's clock. */
  readonly unconfirmed?: RunSummary['mayStillWork']
  /** The command's own local agents that a signal has ended, before the command stopped any. */
  readonly killedHere?: readonly string[] | undefined
  /** Only with planned faults. */
  readonly killLogs?: KillLogs | undefined
  /** What the followed agents saw of elections and connections. */
  readonly observed?: readonly Observation[]
  /** Only with `--servers`. */
  readonly machines?: ShownMachines | undefined
}

/** The outcome as a command has heard it from the agents. `settle` moves the added fields into `details`, or drops them. */
export type Heard = Outcome &
  Pick<Details, 'failedOutput' | 'killedHere'> & {
    /** Only without a summary: the agents that hadn't confirmed the abort when the user quit. */
    readonly mayStillWork?: RunSummary['mayStillWork']
    /** Only if the summary says until when an agent may work: the plan's clock minus this machine's, ms. Null if no agent has told it. */
    readonly planAheadMs?: number | null
    /** With `quorum_lost`: the agents that this command hasn't heard can't go on either. */
    readonly isLostForAll?: boolean
  }

export function newAftermath(): Aftermath {
  return { steps: [], data: [], isRemoved: false, left: [] }
}

/** Returns the path of the result folder if that is whole, and otherwise null. */
export function wholeFolder(end: Pick<Outcome, 'results'> | null): string | null {
  return end?.results?.isWhole ? end.results.dir : null
}

export function lacksObjects(end: Outcome): boolean {
  return end.is === 'refused' && end.lacksObjects === true
}

/** Returns the outcome with one more sentence about it, which has no full stop. */
export function withAddition(end: Heard, sentence: string): Heard {
  return { ...end, reason: `${end.reason}. ${sentence}`, additions: [...(end.additions ?? []), sentence] }
}

const STOPPERS = { SIGINT: 'ctrl_c', SIGTERM: 'signal', SIGHUP: 'signal', program: 'program' } as const

/** Returns the reason of a stop as the agents and the results know it. */
export function stopRequest(reason: StopReason): StopRequest {
  return { code: 'stopped', by: STOPPERS[reason] }
}

/** The fields of an outcome without a plan and without results. */
export const NO_RESULTS = { plan: 0, unilateral: false, results: null, summary: null } as const

/** The fields of an outcome in which the command reaches no agent, and doesn't know what becomes of the plan. */
export const OUT_OF_REACH = { is: 'goes_on', status: 'lost', exit: EXIT_OUT_OF_REACH } as const

/** Returns the outcome of a command that was stopped, and didn't wait for the end of a plan. */
export function quitBy(reason: StopReason): Ended & { readonly status: 'interrupted' } {
  const ending = stopRequest(reason)
  const exit = EXIT_INTERRUPTED
  return { ...NO_RESULTS, is: 'ended', status: 'interrupted', reason: describeEnding(ending), ending, exit }
}

/** For the `catch` of a step before the plan: returns the outcome of the command if `error` is its stop, and throws any other. */
export function quitIfStopped(error: unknown): Outcome {
  if (!(error instanceof Stopped)) throw error
  return quitBy(error.by)
}
