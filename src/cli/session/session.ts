/** Submits one plan for a person: shows its progress, writes the results, reports how it ended. */

import { addAbortListener } from 'node:events'
import type { NodeDocument } from '../../agent/control/client-protocol.ts'
import { Contact } from '../../agent/control/contact.ts'
import { type FollowEnd, followPlan } from '../../agent/control/follow.ts'
import { FollowedPeers } from '../../agent/control/followed-peers.ts'
import { describeGathering, type Gathering } from '../../agent/control/gathering.ts'
import { untilWritten } from '../../agent/control/members-written.ts'
import {
  newPlanView,
  type PlanView,
  stageViews,
  withDecision,
  withDigest,
  withEnd,
  withLeader,
  withLeaderless,
  withMembers,
  withProgress,
} from '../../agent/control/progress.ts'
import { TimedCommands } from '../../agent/control/timed-commands.ts'
import { newSubmissionId } from '../../agent/control/trace-parent.ts'
import {
  barrierLimits,
  describeEnding,
  type Ending,
  type PeerId,
  type PlanStatus,
  type StageReport,
} from '../../barrier/mod.ts'
import { exitAfterSignal, exitOf, type Outline } from '../../criteria/mod.ts'
import { describedOutline } from '../../plan/mod.ts'
import { writeReport } from '../../report/mod.ts'
import {
  type Decided,
  DeferredFolder,
  Editions,
  holdsSyncs,
  noteOf,
  type OpenFolder,
  openResults,
  type PlanEnd,
  Recorder,
  type ResultsInit,
  ResultsSoFar,
  type RunSummary,
  removeEditions,
  rewindResults,
  type ToldEdition,
  untilDiskIsQuiet,
  withUnwritten,
} from '../../results/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import { EXIT_DATA_LOST } from '../../shared/exit-codes.ts'
import { orElse } from '../../shared/io-errors.ts'
import { wantsColor } from '../../shared/paint.ts'
import { atMost, untilAborted } from '../../shared/system/at-most.ts'
import { steadyNow } from '../../shared/system/clock.ts'
import { ownVersion } from '../../shared/system/version.ts'
import { printable } from '../../shared/width.ts'
import { type ProgressDisplay, showProgress } from '../terminal/mod.ts'
import { deviceLine } from '../terminal/notices.ts'
import { canRedraw, say } from '../terminal/say.ts'
import { describeFailedOutput } from './failed-output.ts'
import { linesOnFinishedRow } from './finished-row.ts'
import { longestRunMs } from './longest-run.ts'
import { lostHostNotice } from './lost-host.ts'
import { explainRejection } from './missing-agents.ts'
import { describeAborting, describeAccepted, describeOtherRelease, describeSilence } from './progress-notices.ts'
import { ResumeCheck } from './resume/checking.ts'
import { hasWorked } from './resume/resumed-run.ts'
import { takeOverServerRows } from './server-reading.ts'
import { OUT_OF_REACH, quitBy, type SessionEnd, stopRequest, withAddition } from './session-end.ts'
import type { SessionOptions, Watcher } from './session-options.ts'
import { type StopReason, stoppedBy } from './stop.ts'
import { describeAwaitedStop, planClockFor, stillAtWork, TELL_AWAITED_MS } from './unconfirmed.ts'
import { unheardEnd } from './unheard-end.ts'
import { describeUnwritten, type Unwritten, unwrittenOf } from './unwritten.ts'

export type { SessionEnd, SessionOptions, Watcher }

/** After the first Ctrl-C, a command that only watches waits this long for its result folder, ms. */
const QUIT_WRITES_MS = 10_000
const QUIT_SERVERS_MS = 1000

/**
 * Submits a plan to the mesh, or attaches to one, shows its progress, and writes its result folder. Resolves to how the plan ended, or to
 * how the command lost or left it.
 */
export async function followSession(options: SessionOptions): Promise<SessionEnd> {
  if (options.attachedTo === null) {
    const notice = await lostHostNotice({ ...options, origin: options.noted?.note.origin })
    if (notice !== null) say(`note: ${notice}`)
  }

  const session = new Session(options)
  const end = await session.run()
  const { plan } = options
  const isFirstAttempt = plan.cleanupRun === undefined && plan.resumesAt === undefined
  const hasWrittenNothing = isFirstAttempt && end.summary?.status === 'aborted' && !hasWorked(plan, end.summary)
  return { ...end, ...session.aboutPlan(), source: plan, hasWrittenNothing }
}

class Session {
  readonly #options: SessionOptions
  readonly #display: ProgressDisplay
  #view: PlanView
  #outline: Outline
  readonly #recorder = new Recorder<OpenFolder>((_, error) => this.#unwritten(error))
  readonly #editions = new Editions()
  readonly #toldReleases = new Set<string>()
  readonly #contact: Contact
  readonly #peers = new FollowedPeers()
  readonly #commands: TimedCommands
  #decisions: Decided[] = []
  readonly #resumeCheck: ResumeCheck
  readonly #submission: string
  /** No stage will start any more. */
  readonly #isOver = Promise.withResolvers<void>()
  /** Number of the plan; 0 until it is accepted. */
  #accepted = 0
  /** The line about the start waits for the names of the agents. */
  #isStartUntold = false
  /** Why the result folder isn't whole; null if it is. */
  #whyUnwritten: Unwritten | null = null
  #isClosing = false
  /** What was shown last about missing agents. */
  #gathering: string | null = null
  /** People were told that no agent answers. */
  #isOutOfReach = false
  readonly #abort = new AbortController()
  /** Fires at an orderly stop if there is no plan to wait for. */
  readonly #leave = new AbortController()

  constructor(options: SessionOptions) {
    this.#options = options
    this.#submission = options.attachedTo ?? newSubmissionId(process.env)
    this.#resumeCheck = new ResumeCheck(options.noted?.past)
    this.#contact = new Contact(options.mesh)
    this.#commands = new TimedCommands(options.plan, options.runId, this.#contact)
    this.#outline = options.plan.outline
    this.#view = newPlanView(options.runId, stageViews(options.plan.outline), steadyNow())
    const isTerminal = canRedraw(process.stderr)
    const mode = options.quiet ? 'silent' : isTerminal ? 'live' : 'plain'
    this.#display = showProgress(process.stderr, this.#view, { mode, color: wantsColor(isTerminal, process.env) })
    this.#commands.onNotice = (text) => this.#display.print(printable(text))
  }

  async run(): Promise<SessionEnd> {
    const { mesh, plan, agents, detach, stop, attachedTo, children, hosts } = this.#options
    const abort = this.#abort
    let hasEnded = false
    using _onStop = addAbortListener(stop.orderly, () => this.#onStop(stop.orderly.reason.by))
    const { servers, watcher } = this.#options
    servers?.follow({
      mesh,
      watcher,
      folder: () => this.#recorder.results?.dir ?? null,
      tell: (line) => this.#tell(line),
    })
    const note = JSON.stringify(this.#options.noted?.note ?? { origin: { version: ownVersion() } })
    const following = followPlan({
      mesh,
      peers: this.#peers,
      plan: { yaml: plan.yaml, note, agents, submission: this.#submission, isAccepted: attachedTo !== null },
      ...(children === undefined && { patienceMs: longestRunMs(plan) }),
      // A stalled child may go on at any time. But a user who has stopped the plan doesn't want to wait for that.
      mustWait: (isAccepted) =>
        children === undefined ? isAccepted && hosts !== undefined : children.isAnyAlive() && !abort.signal.aborted,
      detach,
      abortPlan: abort.signal,
      watchCommands: (tell) => this.#commands.watch(tell),
      isUnwanted: () => hasEnded,
      onDocument: (document, from) => {
        if (hasEnded) return
        this.#take(document, from.peerId)
        watcher?.take(document, from)
        servers?.take(document, from)
      },
      onOverruled: (sequence) => this.#goBack(sequence),
      onSilent: (names) => {
        this.#isOutOfReach = true
        this.#display.print(describeSilence(this.#options, names))
      },
      onWaiting: (name) =>
        this.#display.print(`${name} is still running the plan; waiting for the results of its group`),
    })
    try {
      const end = await this.#untilEnd(following)
      this.#isOver.resolve()
      this.#catchUp()
      if (typeof end === 'string') {
        // A folder without its first decision belongs to no plan, so the whole results would never replace it.
        await atMost(QUIT_WRITES_MS, this.#recorder.written, stop.atOnce)
        return this.#quit(end)
      }
      await this.#commands.finish()
      await this.#recorder.written
      const decisions = this.#decisions.map(({ decision }) => decision)
      const ofMembers = end.kind === 'lost' ? null : untilWritten(mesh, this.#submission, decisions)
      this.#isClosing = true
      const own = await this.#close(end)
      const clock = await planClockFor(mesh, own.summary)
      const told = ofMembers === null ? 'late' : await untilAborted(stop.atOnce, ofMembers)
      const { writtenBy = [], left = [] } = told === 'late' ? {} : told
      const ofFolder = this.#whyUnwritten && { unwritten: this.#whyUnwritten, writtenBy }
      const closed = { ...own, ...clock, ...ofFolder, ...(left.length > 0 && { left }) }
      return abort.signal.aborted && closed.exit !== 0 ? { ...closed, exit: exitAfterSignal(closed.exit) } : closed
    } finally {
      hasEnded = true
      this.#commands.cancel()
      // A session that ends without results doesn't wait for the servers, nor long for a disk.
      if (servers) await atMost(QUIT_SERVERS_MS, servers.finish(AbortSignal.abort()))
      this.#display.close()
      void this.#recorder.closeEditions()
    }
  }

  async #tellAwaited(): Promise<void> {
    const names = (await atMost(TELL_AWAITED_MS, this.#isOver.promise)) === 'late' ? this.#notStopped() : []
    const crowdedMs = this.#options.mesh.crowdedMs()
    if (names.length > 0) this.#display.print(describeAwaitedStop(names, this.#view.agents.length, crowdedMs))
  }

  #notStopped(): string[] {
    const last = this.#decisions.at(-1)?.decision
    if (last?.kind !== 'abort') return stillAtWork(this.#view, this.#editions, this.#peers.stopped())
    return last.unreported?.flatMap(({ name, state, forMs }) => (state === 'unknown' && forMs !== 0 ? name : [])) ?? []
  }

  /** Doesn't wait for the plan. Data that it has lost so far still decides the exit code. */
  #quit(reason: StopReason): SessionEnd {
    // The command ends its own local agents. One that only watches has asked for no abort.
    const leavesAgents = this.#abort.signal.aborted && this.#options.children?.areAll !== true
    const mayStillWork = leavesAgents ? this.#notStopped().map((agent) => ({ agent, until: null })) : []
    const isDetached = this.#options.attachedTo !== null
    const quit = { ...quitBy(reason), plan: this.#accepted, results: this.#recorder.results, mayStillWork, isDetached }
    const end = { status: 'aborted', ending: stopRequest(reason), unilateral: false } as const
    if (this.#inMemory(end)?.verdict !== 'data_lost') return quit
    return withAddition({ ...quit, exit: EXIT_DATA_LOST }, 'The plan had found lost data by then')
  }

  async #untilEnd(following: Promise<FollowEnd>): Promise<FollowEnd | StopReason> {
    const { stop, failed, hosts } = this.#options
    const quit = AbortSignal.any([stop.atOnce, this.#leave.signal])
    const end = await untilAborted(AbortSignal.any([quit, failed ?? quit, hosts?.gaveUp ?? quit]), following)
    if (end !== 'late') return end
    if (quit.aborted) return stoppedBy(stop) ?? 'program'
    failed?.throwIfAborted()
    return this.#endAfterSilence(hosts?.gaveUp.reason)
  }

  #endAfterSilence(how: 'ended' | 'unreachable'): FollowEnd {
    const { names = ['the agents'] } = this.#options
    // Agents that have completed the plan alone are idle, perhaps before this command has read their last words.
    const { sequence, stages, unilateral } = this.#view
    const isComplete = this.#decisions.at(-1)?.decision.kind === 'release' && sequence > stages.length
    if (how === 'ended' && isComplete) return { kind: 'finished', status: 'completed', ending: null, unilateral }
    return { kind: 'lost', silent: how === 'ended' ? [] : names }
  }

  #onStop(reason: StopReason): void {
    const { quitBeforeStart, attachedTo } = this.#options
    // An accepted plan runs, although its first decision may still be on its way. A resume first only checks.
    const hasStarted = this.#view.plan !== 0 || (this.#accepted !== 0 && this.#view.isResuming !== true)
    if (attachedTo !== null || (quitBeforeStart && !hasStarted)) this.#leave.abort()
    if (attachedTo !== null) return

    if (!this.#isClosing) this.#display.print(describeAborting(reason))
    this.#commands.cancel()
    this.#abort.abort(stopRequest(reason))
    void this.#tellAwaited()
  }

  #take(document: NodeDocument, from: PeerId): void {
    const now = steadyNow()
    this.#contact.heard(from)
    this.#options.hosts?.heard()
    if (this.#isOutOfReach) this.#display.print('connected again')
    this.#isOutOfReach = false
    switch (document.type) {
      case 'outcome':
        if (document.outcome.status === 'accepted') {
          this.#options.onStarted()
          this.#accepted = document.outcome.plan.number
          if (this.#learnsNames()) this.#isStartUntold = true
          else this.#tellAccepted(this.#options.names)
        }
        return
      case 'decision':
        return this.#takeDecision(document, now)
      case 'members':
        return this.#show(withMembers(this.#view, document))
      case 'other_release':
        return this.#tellRelease(describeOtherRelease(document))
      case 'digest':
        return this.#show(withDigest(this.#view, document.digest))
      case 'progress':
        return this.#takeProgress(document)
      case 'leader':
        return this.#show(withLeader(this.#view, document.name))
      case 'alive':
        this.#showGathering(document.gathering)
        return this.#show(withLeaderless(this.#view, document.leaderless))
      case 'post':
        this.#tell(deviceLine(this.#options.plan, document.post))
        return this.#recorder.addPost(document.post)
      case 'editions':
        for (const edition of document.editions) this.#keep(edition)
        return
      case 'observed':
        return this.#recorder.observe(document.observation)
      default:
        return
    }
  }

  /** `submit` has no launcher that knows its agents. The first decision names them, but `--detach` doesn't wait for that. */
  #learnsNames(): boolean {
    return this.#options.names === undefined && !this.#options.detach
  }

  #tellAccepted(names: readonly string[] | undefined): void {
    const line = describeAccepted(this.#options, this.#accepted, names)
    if (line !== null) this.#display.print(line)
  }

  #takeProgress({ peer, sequence, progress }: Extract<NodeDocument, { type: 'progress' }>): void {
    this.#commands.progressed(sequence, progress)
    this.#recorder.hold.progressed(sequence, progress, this.#options.plan.stages[sequence - 1]?.warmupSeconds)
    this.#show(withProgress(this.#view, peer, sequence, progress))
  }

  #takeDecision(decided: Decided, now: number): void {
    const { decision, unilateral } = decided
    const toRecord = this.#resumeCheck.take(decided)
    this.#accepted = decision.plan.number
    if (decision.kind === 'start') {
      if (this.#isStartUntold) this.#tellAccepted(decision.members.map(({ name }) => name))
      this.#isStartUntold = false
      // Only the names of the agents say which of them have the same work.
      this.#outline = describedOutline(this.#options.plan, decision.members)
      this.#view = { ...this.#view, stages: stageViews(this.#outline) }
      if (toRecord.length === 0) this.#show({ ...this.#view, isResuming: true })
    }
    if (toRecord.length === 0) return

    this.#decisions.push(...toRecord)
    this.#editions.settle(decision)
    // The process that submitted the plan may have run some of them already.
    if (this.#options.attachedTo === null) this.#commands.decided(decision)
    if (!this.#options.quiet) this.#printRow()
    this.#show(withDecision(this.#view, decision, unilateral, now))
    for (const one of toRecord) this.#write(one)
  }

  /** If a report can't be read, the results at the end say so. */
  #printRow(): void {
    const lines = orElse(() => linesOnFinishedRow(this.#options.runId, this.#decisions, this.#outline), [])
    if (lines.length > 0) this.#display.print(lines.join('\n'))
  }

  #tellRelease(line: string): void {
    if (!this.#toldReleases.has(line)) this.#tell(line)
    this.#toldReleases.add(line)
  }

  /** Like the rest of a plan's announcement, it is also said with `quiet`. */
  #tell(line: string | null): void {
    if (line === null) return
    if (this.#options.quiet) say(line)
    else this.#display.print(line)
  }

  /** Says who is missing, once per change. */
  #showGathering(gathering: Gathering | undefined): void {
    const text = gathering === undefined ? null : describeGathering(gathering, this.#options.names)
    if (text !== null && text !== this.#gathering) this.#display.print(text)
    this.#gathering = text ?? this.#gathering
  }

  #keep(report: ToldEdition): void {
    if (report.sequence >= 1 && report.sequence <= this.#view.stages.length) this.#editions.add(report)
  }

  /** The newest edition of each report that no decision contains. */
  #undelivered(): StageReport[] {
    const start = this.#decisions[0]?.decision
    return start?.kind === 'start' ? this.#editions.reports(start) : []
  }

  #show(view: PlanView): void {
    if (view !== this.#view) this.#options.onView?.(view)
    this.#view = view
    this.#commands.viewed(view)
    this.#display.update(view)
  }

  /** Discards what one peer decided alone after `sequence`. */
  #goBack(sequence: number): void {
    this.#options.watcher?.overruled(sequence)
    this.#display.print(
      'The other peers are back and continued as a group; discarding the results of the peer that ran alone',
    )
    this.#decisions = this.#decisions.filter(({ decision }) => decision.sequence <= sequence)
    this.#editions.forgetAfter(sequence)
    const kept = [...this.#decisions]
    const now = steadyNow()
    let view = newPlanView(this.#options.runId, this.#view.stages, now)
    for (const { decision, unilateral } of kept) view = withDecision(view, decision, unilateral, now)
    this.#show(view)
    const init = this.#init()
    if (init === null) return
    this.#catchUp()
    this.#recorder.write('the results', async (results) => {
      if (results === null) return
      await this.#recorder.use(async () => {
        await results.saveHeard()
        return await rewindResults(results.dir, init, kept)
      })
    })
  }

  #catchUp(): void {
    this.#recorder.write('the results', (results) => results instanceof DeferredFolder && results.catchUp())
  }

  #write(document: Decided): void {
    const { decision } = document
    const harmless = this.#untilHarmless(decision.sequence + 1)
    if (decision.kind === 'abort' || decision.sequence >= this.#options.plan.stages.length) this.#isOver.resolve()
    this.#recorder.writeDecision(decision.sequence, async (results) => {
      await harmless
      if (results === null) await this.#open(decision.sequence)
      else await results.recordDecision(document.decision, document)
    })
  }

  /** Agents on this host may be starting the iteration `next`: leave them the disk and CPU. */
  async #untilHarmless(next: number): Promise<void> {
    // Such a folder only syncs its first files, and that must be over before the first load.
    const start = this.#decisions[0]?.decision
    if (start?.kind === 'start' && holdsSyncs(start.spec)) return

    await atMost(barrierLimits.startLeadMaxMs, this.#isOver.promise)

    // One sync can take most of a peak's step. Elsewhere it matters more that a killed command leaves a whole folder.
    const { stages } = this.#options.plan.outline
    const stage = stages.find(({ iterations }) => iterations.some(({ sequence }) => sequence === next))
    if (this.#recorder.results === null || stage?.isPeak !== true) return

    await Promise.race([untilDiskIsQuiet(this.#recorder.results.dir), this.#isOver.promise])
  }

  /** Also after an earlier attempt failed, for example because the disk was full: with all decisions up to `sequence`. */
  async #open(sequence: number): Promise<void> {
    const init = this.#init()
    if (init === null) return
    const documents = this.#decisions.filter(({ decision }) => decision.sequence <= sequence)
    const { spec } = init.start
    const results = await this.#recorder.use(() => (holdsSyncs(spec) ? DeferredFolder.open(init) : openResults(init)))
    this.#recorder.keepEditions(results.dir, this.#editions, spec)
    let failure: unknown = null
    for (const document of documents) {
      // Results that can't be written now are written with the next decision.
      await results.recordDecision(document.decision, document).catch((error: unknown) => {
        failure = error
      })
    }
    if (failure !== null) throw failure
  }

  #init(): ResultsInit | null {
    const { out, runId, plan } = this.#options
    const start = this.#decisions[0]?.decision
    return start?.kind === 'start' ? { out, runId, start, outline: describedOutline(plan, start.members) } : null
  }

  aboutPlan(): Pick<SessionEnd, 'failedOutput' | 'planId' | 'isGenerated'> {
    const start = this.#decisions[0]?.decision
    const decided = this.#decisions.flatMap(({ decision }) => (decision.kind === 'start' ? [] : decision.reports))
    return {
      failedOutput: describeFailedOutput([...decided, ...this.#undelivered()], this.#outline),
      planId: start?.plan.uid,
      isGenerated: start?.kind === 'start' ? noteOf(start.spec)?.origin.isGenerated : undefined,
    }
  }

  /** The same results without a folder. */
  #inMemory(end: PlanEnd): RunSummary | null {
    const init = this.#init()
    if (init === null) return null
    const results = new ResultsSoFar(init.runId, init.start, init.outline)
    for (const { decision, unilateral, waitedMs } of this.#decisions) results.add(decision, unilateral, waitedMs)
    for (const report of this.#undelivered()) results.addUndelivered(report)
    return results.summary(end)
  }

  /** Every decision tries again, so the user is told once. If the last try fails too, the last screen says so. */
  #unwritten(error: unknown): void {
    const isNews = this.#whyUnwritten === null && !this.#isClosing
    this.#whyUnwritten = unwrittenOf(error, this.#options.out)
    if (isNews) this.#tell(`warning: ${describeUnwritten(this.#whyUnwritten)} Paceline tries again after each stage.`)
  }

  async #close(end: FollowEnd): Promise<SessionEnd> {
    const plan = this.#accepted
    const { unilateral } = this.#view
    const nothing = { plan, unilateral, results: this.#recorder.results, isWhole: false, summary: null }
    const { refusal, lacksObjects, exit: ofRefusal } = this.#resumeCheck
    if (refusal !== null) return { ...nothing, status: 'rejected', reason: refusal, exit: ofRefusal ?? 1, lacksObjects }

    switch (end.kind) {
      case 'accepted':
        return { ...nothing, status: 'accepted', reason: '', exit: 0 }
      case 'rejected':
        return { ...nothing, status: 'rejected', ...(await explainRejection(this.#options, end.outcome)) }
      case 'error':
        throw new PacelineError(end.code, end.message, { exitCode: end.exit })
      case 'lost': {
        const isAccepted = plan !== 0 || this.#options.attachedTo !== null
        const stop = this.#abort.signal.reason ?? null
        const known = unheardEnd({ ...end, isAccepted, wasOutOfReach: this.#isOutOfReach, stop }, this.#options)
        if (known.is === 'unknown') return { ...nothing, ...OUT_OF_REACH, reason: known.reason }

        const { ending } = known
        if (known.is === 'stopped')
          return await this.#close({ kind: 'finished', status: 'aborted', ending, unilateral })

        const summary = await this.#finish('quorum_lost', ending, unilateral)
        const exit = plan === 0 ? 4 : exitOf('quorum_lost', summary?.verdict ?? 'unfinished')
        return { ...nothing, status: 'lost', reason: describeEnding(ending), exit, summary }
      }
      case 'finished': {
        const { status, ending, unilateral } = end
        const reason = describeEnding(ending)
        this.#show(withEnd(this.#view, status, ending, unilateral))
        const summary = await this.#finish(status, ending, unilateral)
        const exit = ofRefusal ?? exitOf(status, summary?.verdict ?? 'unfinished')
        const { results } = this.#recorder
        const isWhole = results !== null && this.#whyUnwritten === null
        const isLostForAll = this.#peers.isLostForAll(this.#options.plan)
        return { plan, status, reason, ending, unilateral, exit, results, isWhole, isLostForAll, summary }
      }
    }
  }

  async #finish(status: PlanStatus, ending: Ending | null, unilateral: boolean): Promise<RunSummary | null> {
    const summary = await this.#complete({ status, ending, unilateral, stopped: this.#peers.stopped() })
    return summary === null || this.#whyUnwritten === null
      ? summary
      : withUnwritten(summary, this.#whyUnwritten.message)
  }

  async #complete(end: PlanEnd): Promise<RunSummary | null> {
    if (this.#recorder.results === null) {
      await this.#open(Number.POSITIVE_INFINITY).catch((error) => this.#unwritten(error))
    }
    const results = this.#recorder.results
    const { servers, stop, attachedTo } = this.#options
    await servers?.finish(stop.atOnce)
    if (results === null) return this.#inMemory(end)
    if (attachedTo !== null) await takeOverServerRows(results.dir)
    for (const report of this.#undelivered()) results.addUndelivered(report)
    try {
      await this.#recorder.closeEditions()
      await results.finish(end)
      await removeEditions(results.dir)
      await writeReport(results.dir)
      // What failed earlier is written now.
      this.#whyUnwritten = null
    } catch (error) {
      this.#unwritten(error)
    }
    return results.summary(end)
  }
}
