/** srun ends with the highest exit code of its tasks, and with `--no-kill` it ignores a task whose node has died. Pure. */

/** The lowest code of a failure, so that it never hides what the first task has to say. */
export const TASK_FAILED = 1

export interface TaskEnd {
  /** Of the plan, as this task's agent knows it. */
  readonly status: string
  /** This agent gave up without the others. */
  readonly unilateral: boolean
  /** Decisions of the group in this agent's folder, and in that of the first task. */
  readonly own: number
  readonly first: number
}

/**
 * Returns the exit code of an srun task that doesn't write the results, and whether it `keeps` its own files. The task fails if its plan
 * was aborted or lost its quorum, because the first task may be dead; but not if the others have only gone on without it. A failed task
 * keeps its files if the first task's folder may lack what this agent has.
 */
export function endOfOtherTask({ status, unilateral, own, first }: TaskEnd): { exit: number; keeps: boolean } {
  const isAlone = status === 'quorum_lost' || (status === 'aborted' && unilateral)
  // An agent that the others have left behind doesn't make the run fail.
  if (isAlone) return first > own ? { exit: 0, keeps: false } : { exit: TASK_FAILED, keeps: true }
  return status === 'aborted' ? { exit: TASK_FAILED, keeps: first < own } : { exit: 0, keeps: false }
}
