/** Turns the end of a session into the outcome of its run, as far as the agents have told it. */

import { planAheadMs } from '../../agent/control/clock-watch.ts'
import type { FollowEnd } from '../../agent/control/follow.ts'
import type { FollowedPeers } from '../../agent/control/followed-peers.ts'
import { untilWritten } from '../../agent/control/members-written.ts'
import { withEnd } from '../../agent/control/progress.ts'
import { describeEnding, type Ending, firstOf, someOf } from '../../barrier/mod.ts'
import { exitAfterSignal, exitOf } from '../../criteria/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import { EXIT_DATA_LOST } from '../../shared/exit-codes.ts'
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
  const asking = untilWritten(options.mesh, submission, end.kind === 'lost' ? [] : decisions)

  const heard = await outcomeOf(followed, end)
  const { summary, exit } = heard
  const hasTimes = summary?.mayStillWork?.some(({ until }) => until !== null) === true
  const aheadMs = hasTimes ? await planAheadMs(options.mesh, summary) : null

  const told = await untilAborted(options.stop.atOnce, asking)
  const { writtenBy = [], left = [] } = told === 'late' ? {} : told
  return {
    ...heard,
    exit: abortPlan.aborted && exit !== 0 ? exitAfterSignal(exit) : exit,
    planAheadMs: aheadMs,
    ...(results.unwritten && { unwritten: { ...results.unwritten, writtenBy } }),
    ...(left.length > 0 && { locks: left }),
  }
}

async function outcomeOf(followed: Followed, end: FollowEnd): Promise<Heard> {
  const soFar = factsSoFar(followed)
  const refused = { ...soFar, is: 'refused', status: 'rejected' } as const
  const { refusal, lacksObjects, exit = 1 } = followed.results.resumeCheck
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

/**
 * Returns the outcome of a plan whose end no agent has told. `silent`: the agents that aren't known to have ended. It only offers
 * `--attach` if an agent can still run.
 */
async function unheardOutcome(followed: Followed, silent: readonly string[]): Promise<Heard> {
  const { options, display, abortPlan } = followed
  // Children end with their command, whether they answer or not.
  if (areAllChildren(options)) {
    if (!abortPlan.aborted) return await lostOutcome(followed, { code: 'peers_lost' })
    const { unilateral } = display.view
    return await finishedOutcome(followed, {
      kind: 'finished',
      status: 'aborted',
      ending: abortPlan.reason,
      unilateral,
    })
  }

  const isAccepted = followed.planNumber !== 0 || options.attachedTo !== null
  const mayGoOn = (reason: string): Heard => ({ ...factsSoFar(followed), ...OUT_OF_REACH, reason })
  if (silent.length > 0) {
    if (!isAccepted) return await lostOutcome(followed, { code: 'peers_silent', ...firstOf(silent) })

    const attach = `"paceline submit --attach --run-id ${options.runId}" fetches its results`
    return mayGoOn(`no connection to ${someOf(silent)}; the plan may still be running. ${attach}`)
  }

  // Nodes with `--once` only wait a minute for a submitter that is cut off. Hosts have been asked how theirs have ended.
  if (isAccepted && display.isOutOfReach && options.peers.are !== 'on_hosts') return mayGoOn(ENDED_MEANWHILE)
  return await lostOutcome(followed, { code: 'peers_lost' })
}

async function lostOutcome(followed: Followed, ending: Ending): Promise<Heard> {
  const soFar = factsSoFar(followed)
  const stopped = followed.followedPeers.stopped()
  const summary = await followed.results.finish({
    status: 'quorum_lost',
    ending,
    unilateral: soFar.unilateral,
    stopped,
  })
  const exit = soFar.plan === 0 ? 4 : exitOf('quorum_lost', summary?.verdict ?? 'unfinished')
  return { ...soFar, is: 'ended', status: 'lost', reason: describeEnding(ending), exit, summary }
}

/** Returns the end of a plan whose hosts have ended the wait, because all agents have `ended` or are `unreachable`. */
export function endAfterSilence({ options, display, results }: Followed, how: 'ended' | 'unreachable'): FollowEnd {
  if (how === 'unreachable') return { kind: 'lost', silent: options.names ?? ['the agents'] }

  // Agents that have completed the plan alone are idle, perhaps before this command has read their last words.
  const { sequence, stages, unilateral } = display.view
  const isComplete = results.decisions.at(-1)?.decision.kind === 'release' && sequence > stages.length
  return isComplete ? { kind: 'finished', status: 'completed', ending: null, unilateral } : { kind: 'lost', silent: [] }
}

/** Returns the outcome of a command that doesn't wait for its plan. Data that the plan has lost so far still decides the exit code. */
export async function outcomeAfterQuit(followed: Followed, { by }: Stopped): Promise<Heard> {
  const { options, display, results, followedPeers, abortPlan } = followed
  // A folder without its first decision belongs to no plan, so the whole results would never replace it.
  await atMost(QUIT_WRITES_MS, results.flush(), options.stop.atOnce)

  // The command ends its own local agents. One that only watches has asked for no abort.
  const unconfirmed =
    abortPlan.aborted && !areAllChildren(options) ? stillAtWork(display.view, results, followedPeers) : []
  const mayStillWork = unconfirmed.map((agent) => ({ agent, until: null }))
  const quit = { ...quitBy(by), plan: followed.planNumber, results: factsSoFar(followed).results, mayStillWork }
  const heard: Heard = options.attachedTo === null ? quit : { ...quit, is: 'goes_on', isDetached: true }

  const summary = results.summaryInMemory({ status: 'aborted', ending: stopRequest(by), unilateral: false })
  if (summary?.verdict !== 'data_lost') return heard
  return withAddition({ ...heard, exit: EXIT_DATA_LOST }, 'The plan had found lost data by then')
}
