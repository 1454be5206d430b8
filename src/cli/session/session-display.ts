/** Shows a person how a plan goes on: its progress, and the sentences between the progress lines. */

import type { NodeDocument } from '../../agent/control/client-protocol.ts'
import { describeGathering, type Gathering } from '../../agent/control/gathering.ts'
import {
  newPlanView,
  type PlanView,
  stageViews,
  withDecision,
  withNews,
  withProgress,
} from '../../agent/control/progress.ts'
import { type StartDecision, someOf } from '../../barrier/mod.ts'
import type { Outline } from '../../criteria/mod.ts'
import { describedOutline } from '../../plan/mod.ts'
import type { Decided } from '../../results/mod.ts'
import { orElse } from '../../shared/io-errors.ts'
import { wantsColor } from '../../shared/paint.ts'
import { steadyNow } from '../../shared/system/clock.ts'
import { printable } from '../../shared/width.ts'
import { type ProgressDisplay, showProgress } from '../terminal/mod.ts'
import { deviceLine } from '../terminal/notices.ts'
import { canRedraw, say } from '../terminal/say.ts'
import { linesOnFinishedRow } from './finished-row.ts'
import { areAllChildren, type SessionOptions } from './session-options.ts'

/** Keeps the view of a plan, and shows it on standard error until it is disposed. With `quiet`, only `announce` prints. */
export class SessionDisplay {
  readonly #options: SessionOptions
  readonly #onShown: (view: PlanView) => void
  readonly #progress: ProgressDisplay
  /** The lines about agents with another version of Paceline that were printed, so that each appears once. */
  readonly #toldOtherVersions = new Set<string>()
  #view: PlanView
  #outline: Outline
  /** The line about the start waits for the names of the agents. */
  #isStartUntold = false
  /** What was said last about missing agents. */
  #gathering: string | null = null
  #isOutOfReach = false

  constructor(options: SessionOptions, onShown: (view: PlanView) => void) {
    this.#options = options
    this.#onShown = onShown
    this.#outline = options.plan.outline
    this.#view = newPlanView(options.runId, stageViews(this.#outline), steadyNow())
    const isTerminal = canRedraw(process.stderr)
    const mode = options.quiet ? 'silent' : isTerminal ? 'live' : 'plain'
    this.#progress = showProgress(process.stderr, this.#view, { mode, color: wantsColor(isTerminal, process.env) })
  }

  get view(): PlanView {
    return this.#view
  }

  /** Whether the last news of the agents is that they don't answer. */
  get isOutOfReach(): boolean {
    return this.#isOutOfReach
  }

  show(view: PlanView): void {
    if (view !== this.#view) this.#options.onView?.(view)
    this.#view = view
    this.#onShown(view)
    this.#progress.update(view)
  }

  /** Prints a line above the progress. */
  print(line: string): void {
    this.#progress.print(line)
  }

  /** Prints a line that the user must see even with `quiet`. */
  announce(line: string | null): void {
    if (line === null) return
    if (this.#options.quiet) say(line)
    else this.print(line)
  }

  /** Shows what a document of an agent says. Decisions need `showDecision` too. */
  take(document: NodeDocument): void {
    if (this.#isOutOfReach) this.print('connected again')
    this.#isOutOfReach = false

    switch (document.type) {
      case 'outcome':
        return document.outcome.status === 'accepted' ? this.#takeAcceptance(document.outcome.plan.number) : undefined
      case 'decision':
        return document.decision.kind === 'start' ? this.#takeStart(document.decision) : undefined
      case 'progress':
        return this.show(withProgress(this.#view, document.peer, document.sequence, document.progress))
      case 'alive':
      case 'members':
      case 'digest':
      case 'leader':
        if (document.type === 'alive') this.#tellGathering(document.gathering)
        return this.show(withNews(this.#view, document))
      case 'post':
        return this.announce(deviceLine(this.#options.plan, document.post))
      case 'other_release':
        return this.#tellOtherVersion(document.name, document.version)
    }
  }

  /** Tells the start. If the agents' names are unknown, as with `submit`, that waits for the first decision, except with `--detach`. */
  #takeAcceptance(plan: number): void {
    const { names, detach } = this.#options
    this.#isStartUntold = names === undefined && !detach
    if (!this.#isStartUntold) this.#tellStart(plan, names)
  }

  #takeStart({ plan, members }: StartDecision): void {
    const names = members.map(({ name }) => name)
    if (this.#isStartUntold) this.#tellStart(plan.number, names)
    this.#isStartUntold = false

    // Only the names of the agents say which of them have the same work.
    this.#outline = describedOutline(this.#options.plan, members)
    this.#view = { ...this.#view, stages: stageViews(this.#outline) }
  }

  #tellStart(plan: number, names: readonly string[] | undefined): void {
    const { runId, noted } = this.#options
    const { line, agentsOn } = noted?.note.origin ?? {}
    // For a local `paceline load` (`line`) on a terminal, the progress shows the start, and the user needs no run ID.
    if (line !== undefined && agentsOn === 'this machine' && canRedraw(process.stderr)) return

    const where = names === undefined || agentsOn === 'this machine' ? '' : ` on ${someOf(names)}`
    this.print(`Started${where} (run ${runId}${plan === 1 ? '' : `, plan ${plan}`}).`)
  }

  /** Shows a decision that the results have taken. `all`: their decisions, including this one. */
  showDecision({ decision, unilateral }: Decided, all: readonly Decided[]): void {
    const now = steadyNow()
    const { quiet, runId } = this.#options
    // If a report can't be read, the results at the end say so.
    const row = quiet ? [] : orElse(() => linesOnFinishedRow(runId, all, this.#outline), [])
    if (row.length > 0) this.print(row.join('\n'))
    this.show(withDecision(this.#view, decision, unilateral, now))
  }

  /** Goes back to the decisions that the group has made, after one peer has gone on alone. */
  rewind(kept: readonly Decided[]): void {
    this.print('The other peers are back and continued as a group; discarding the results of the peer that ran alone')
    const now = steadyNow()
    let view = newPlanView(this.#options.runId, this.#view.stages, now)
    for (const { decision, unilateral } of kept) view = withDecision(view, decision, unilateral, now)
    this.show(view)
  }

  tellSilence(names: readonly string[]): void {
    this.#isOutOfReach = true
    const why = areAllChildren(this.#options)
      ? 'stalled, or this machine is overloaded'
      : 'overloaded, or the network is down'
    this.print(`no answer from ${someOf(names)} (${why}); still trying`)
  }

  /** Says who is missing, once per change. */
  #tellGathering(gathering: Gathering | undefined): void {
    const text = gathering === undefined ? null : describeGathering(gathering, this.#options.names)
    if (text !== null && text !== this.#gathering) this.print(text)
    this.#gathering = text ?? this.#gathering
  }

  #tellOtherVersion(name: string, version: string): void {
    const line = `${name} runs Paceline ${printable(version)}, so it can't come back: install the version of the other agents there`
    if (!this.#toldOtherVersions.has(line)) this.announce(line)
    this.#toldOtherVersions.add(line)
  }

  [Symbol.dispose](): void {
    this.#progress.close()
  }
}
