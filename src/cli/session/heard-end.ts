/**
 * Turns the end of a session into the outcome of its run, as far as the agents have told it. The exit code comes from the kind of end:
 * - The agents have refused the plan: 1, or 4 if they were busy. A refused resume may have its own code, which goes before all of these.
 * - The plan has finished: the code of its verdict or status (`exitOf`), such as 8 for lost data. With `--detach`, it was accepted: 0.
 * - No agent has told the end: 6 if the plan may go on or may have finished, 4 if it was never accepted, and otherwise 3 or 8.
 *
 * If the user has asked for an abort, 130 then replaces every code but 0 and 8. A user who quits before the end gets 130, or 8.
 */

import { planAheadMs } from '../../agent/control/clock-watch.ts'
import type { FollowEnd } from '../../agent/control/follow.ts'
import type { FollowedPeers } from '../../agent/control/followed-peers.ts'
import { untilWritten } from '../../agent/control/members-written.ts'
import { withEnd } from '../../agent/control/progress.ts'
import { describeEnding, type Ending, firstOf, someOf } from '../../barrier/mod.ts'
import { exitAfterSignal, exitOf } from '../../criteria/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import { EXIT_DATA_LOST, EXIT_OF_STATUS, EXIT_UNAVAILABLE } from '../../shared/exit-codes.ts'
import { atMost, untilAborted } from '../../shared/system/at-most.ts'
import type { HeardResults } from './heard-results.ts'
import { explainRejection } from './missing-agents.ts'
import { type Heard, OUT_OF_REACH, quitBy, stopRequest, withAddition } from './outcome.ts'
import type { SessionDisplay } from './session-display.ts'
import { areAllChildren, type SessionOptions } from './session-options.ts'
import type { Stopped } from './stop.ts'
import { stillAtWork } from './unconfirmed.ts'

/** After the first Ctrl-C, a command that doesn't wait for its plan waits this long for its result folder, ms. */
const QUIT_WRITES_MS = 10_000

const ENDED_MEANWHILE =
  'the agents were out of reach, and have ended meanwhile. They may have finished the plan: "paceline report" shows the verdict in their own result folders'

/** What a session knows of its plan. */
export interface Followed {
  readonly options: SessionOptions
  readonly submission: string
  /** 0 until the plan is accepted. */
  readonly planNumber: number
  readonly display: SessionDisplay
  readonly results: HeardResults
  readonly followedPeers: FollowedPeers
  /** Has fired if the command has asked for an abort. Its reason is that request. */
  readonly abortPlan: AbortSignal
}

/** Completes the results, waits until the agents have completed theirs, and returns the outcome. Throws an error that an agent has sent. */
export async function outcomeAfterEnd(followed: Followed, end: FollowEnd): Promise<Heard> {
  const { options, results, submission, abortPlan } = followed
  const decisions = results.decisions.map(({ decision }) => decision)
  const membersWriting = untilWritten(options.mesh, submission, end.kind === 'lost' ? [] : decisions)

  const outcome = await outcomeOf(followed, end)
  const { summary, exit } = outcome
  // The summary may say until when an agent can still work. That time is on the plan's clock, and the last screen shows it on ours.
  const needsClockOffset = summary?.mayStillWork?.some(({ until }) => until !== null) === true
  const aheadMs = needsClockOffset ? await planAheadMs(options.mesh, summary) : null

  const confirmations = await untilAborted(options.stop.atOnce, membersWriting)
  const { writtenBy = [], left: locks = [] } = confirmations === 'late' ? {} : confirmations
  return {
    ...outcome,
    exit: abortPlan.aborted && exit !== 0 ? exitAfterSignal(exit) : exit,
    planAheadMs: aheadMs,
    ...(results.unwritten && { unwritten: { ...results.unwritten, writtenBy } }),
    ...(locks.length > 0 && { locks }),
  }
}

async function outcomeOf(followed: Followed, end: FollowEnd): Promise<Heard> {
  const soFar = factsSoFar(followed)
  const refused = { ...soFar, is: 'refused', status: 'rejected' } as const
  const { refusal, lacksObjects, exit = EXIT_OF_STATUS.aborted } = followed.results.resumeCheck
  if (refusal !== null) return { ...refused, reason: refusal, exit, lacksObjects }

  switch (end.kind) {
    case 'accepted':
      return { ...soFar, is: 'goes_on', status: 'accepted', reason: '', exit: 0 }
    case 'rejected':
      return { ...refused, ...(await explainRejection(followed.options, end.outcome)) }
    case 'error':
      throw new PacelineError(end.code, end.message, { exitCode: end.exit })
    case 'finished':
      return await finishedOutcome(followed, end)
    // The session has lost contact with the plan before its end.
    case 'lost':
      return await unheardOutcome(followed, end.silent)
  }
}

function factsSoFar({ planNumber, display, results: { dir } }: Followed) {
  const results = dir === null ? null : { dir, isWhole: false }
  return { plan: planNumber, unilateral: display.view.unilateral, results, summary: null }
}

async function finishedOutcome(followed: Followed, end: Extract<FollowEnd, { kind: 'finished' }>): Promise<Heard> {
  const { options, display, results, followedPeers } = followed
  const { status, ending, unilateral } = end
  display.show(withEnd(display.view, status, ending, unilateral))

  const summary = await results.finish({ status, ending, unilateral, stopped: followedPeers.stopped() })
  return {
    is: 'ended',
    status,
    plan: followed.planNumber,
    reason: describeEnding(ending),
    ending,
    unilateral,
    exit: results.resumeCheck.exit ?? exitOf(status, summary?.verdict ?? 'unfinished'),
    summary,
    results: results.dir === null ? null : { dir: results.dir, isWhole: results.unwritten === null },
    isLostForAll: followedPeers.isLostForAll(options.plan),
  }
}

/** Says what has become of a plan whose end no agent has told. `silent`: the agents that don't answer, and aren't known to have ended. */
function fateOf({ options, display, abortPlan, planNumber }: Followed, silent: readonly string[]) {
  // Children, the local agents of this command, end with it, whether they answer or not.
  if (areAllChildren(options)) return abortPlan.aborted ? 'aborted_by_user' : 'agents_gone'

  const isAccepted = planNumber !== 0 || options.attachedTo !== null
  if (silent.length > 0) return isAccepted ? 'may_still_run' : 'never_answered'

  // Nodes with `--once` only wait a minute for a submitter that is cut off. Hosts have been asked how their agents have ended.
  const wasCutOff = isAccepted && display.isOutOfReach && options.peers.are !== 'on_hosts'
  return wasCutOff ? 'may_have_finished' : 'agents_gone'
}

/** Returns the outcome of a plan whose end no agent has told. */
async function unheardOutcome(followed: Followed, silent: readonly string[]): Promise<Heard> {
  const { options, display, abortPlan } = followed
  switch (fateOf(followed, silent)) {
    case 'aborted_by_user': {
      const { unilateral } = display.view
      const end = { kind: 'finished', status: 'aborted', ending: abortPlan.reason, unilateral } as const
      return await finishedOutcome(followed, end)
    }
    case 'agents_gone':
      return await endWithoutAgents(followed, { code: 'peers_lost' })
    case 'never_answered':
      return await endWithoutAgents(followed, { code: 'peers_silent', ...firstOf(silent) })
    case 'may_have_finished':
      return { ...factsSoFar(followed), ...OUT_OF_REACH, reason: ENDED_MEANWHILE }
    case 'may_still_run': {
      const attach = `"paceline submit --attach --run-id ${options.runId}" fetches its results`
      const reason = `no connection to ${someOf(silent)}; the plan may still be running. ${attach}`
      return { ...factsSoFar(followed), ...OUT_OF_REACH, reason }
    }
  }
}

/**
 * Ends a plan that no agent carries on, and returns its outcome. The results get the status `quorum_lost`, as the agents would have written
 * it. The outcome gets `lost`, which says that this command has lost contact with the plan.
 */
async function endWithoutAgents(followed: Followed, ending: Ending): Promise<Heard> {
  const soFar = factsSoFar(followed)
  const stopped = followed.followedPeers.stopped()
  const summary = await followed.results.finish({
    status: 'quorum_lost',
    ending,
    unilateral: soFar.unilateral,
    stopped,
  })
  const exit = soFar.plan === 0 ? EXIT_UNAVAILABLE : exitOf('quorum_lost', summary?.verdict ?? 'unfinished')
  return { ...soFar, is: 'ended', status: 'lost', reason: describeEnding(ending), exit, summary }
}

/** Returns the end of a plan after the launcher has found on the hosts that all agents have `ended`, or are `unreachable`. */
export function endAfterSilence({ options, display, results }: Followed, how: 'ended' | 'unreachable'): FollowEnd {
  if (how === 'unreachable') return { kind: 'lost', silent: options.names ?? ['the agents'] }

  // Agents that have completed the plan alone may be idle before this command has read their message about its end.
  const { sequence, stages, unilateral } = display.view
  const isComplete = results.decisions.at(-1)?.decision.kind === 'release' && sequence > stages.length
  return isComplete ? { kind: 'finished', status: 'completed', ending: null, unilateral } : { kind: 'lost', silent: [] }
}

/** Returns the outcome of a command that doesn't wait for its plan. Data that the plan has lost so far still decides the exit code. */
export async function outcomeAfterQuit(followed: Followed, { by }: Stopped): Promise<Heard> {
  const { options, display, results, followedPeers, abortPlan } = followed
  // The first decision must reach the folder. Without it, results that are fetched later couldn't find this folder to replace it.
  await atMost(QUIT_WRITES_MS, results.flush(), options.stop.atOnce)

  // Only an abort needs confirmations, and not from local agents, which end with the command.
  const unconfirmed =
    abortPlan.aborted && !areAllChildren(options) ? stillAtWork(display.view, results, followedPeers) : []
  const mayStillWork = unconfirmed.map((agent) => ({ agent, until: null }))
  const quit = { ...quitBy(by), plan: followed.planNumber, results: factsSoFar(followed).results, mayStillWork }
  const outcome: Heard = options.attachedTo === null ? quit : { ...quit, is: 'goes_on', isDetached: true }

  const summary = results.summaryInMemory({ status: 'aborted', ending: stopRequest(by), unilateral: false })
  if (summary?.verdict !== 'data_lost') return outcome
  return withAddition({ ...outcome, exit: EXIT_DATA_LOST }, 'The plan had found lost data by then')
}
