/**
 * Checks rules across peers at every output. It keeps its own records of who accepted what and who was ready when, and doesn't
 * rely on what peers say about themselves.
 */

import type { Input, Output } from '../../src/barrier/mod.ts'
import { Books, type CheckerOptions, readyKey } from './books.ts'
import type { Proc, Watcher } from './proc.ts'
import { AgreementRule } from './rules/agreement-rule.ts'
import { ArmingRule } from './rules/arming-rule.ts'
import { CourseRule } from './rules/course-rule.ts'
import { SpreadRule } from './rules/spread-rule.ts'
import { WireRule } from './rules/wire-rule.ts'
import { Tally } from './tally.ts'

export class Checker implements Watcher {
  readonly tally = new Tally()
  readonly books = new Books()
  readonly #options: CheckerOptions
  readonly #agreement: AgreementRule
  readonly #course: CourseRule
  readonly #arming: ArmingRule
  readonly #spread: SpreadRule
  readonly #wire = new WireRule()

  constructor(options: CheckerOptions) {
    this.#options = options
    this.#agreement = new AgreementRule(this.books, options, this.tally)
    this.#course = new CourseRule(this.books, options, this.#agreement)
    this.#arming = new ArmingRule(this.books, options)
    this.#spread = new SpreadRule(this.books, options.calm)
  }

  booted(proc: Proc): void {
    this.books.open(proc)
  }

  fed(proc: Proc, input: Input): void {
    this.#spread.fed(proc, input)
    if (input.type === 'abort' || input.type === 'withdraw') {
      this.#agreement.abortAsked(input.ending)
      this.books.ofPeer(proc).abortAskedAt ??= proc.clock.at(this.#options.now())
    }
    if (input.type === 'message' && (input.message.type === 'abort_request' || 'stopped' in input.message)) {
      this.books.ofPeer(proc).hasHeardOfAbort = true
    }
    if (input.type === 'load_armed') this.books.ofPeer(proc).isArmed = true
    if (input.type === 'armed') this.#arming.armed(proc, input.plan)
    if (input.type === 'ready') {
      const { status, payload } = input
      const { enteredAt, slots } = this.books.ofPeer(proc)
      const isIdle = payload === '' && enteredAt === input.sequence - 1 && slots > input.sequence
      const given = { status, payload, at: this.#options.now(), isIdle }
      this.books.ofPlan(input.plan.uid).readies.set(readyKey(input.sequence, proc.member.peer), given)
      this.#course.ready(proc)
    }
  }

  carried(proc: Proc, output: Output): void {
    this.tally.count(proc, output)
    switch (output.type) {
      case 'send':
        // A later leader may carry this abort out.
        if (output.message.type === 'stop') this.#agreement.abortAsked(output.message.ending)
        if ('stopped' in output.message) this.books.ofPeer(proc).isStopped = true
        this.#agreement.said(proc, output.message)
        this.#arming.said(proc, output.message)
        this.#spread.carried(proc, output)
        this.#wire.said(proc, output.message)
        return
      case 'broadcast':
        this.#wire.said(proc, output.message)
        return
      case 'plan_proposed':
        this.#arming.proposed(proc, output)
        return
      case 'plan_withdrawn':
        this.#arming.withdrawn(proc, output)
        return
      case 'plan_started':
        this.#arming.started(proc, output)
        this.#course.started(proc, output)
        return
      case 'decided':
        if (output.unilateral) this.#course.unilateral(proc, output.decision)
        else this.#course.decided(proc, output.decision)
        this.#course.waited(proc, output)
        return
      case 'members_changed':
        this.#course.changed(proc, output.change)
        return
      case 'stop_stage':
        this.books.ofPeer(proc).isStopped = true
        // A later leader may carry this abort out.
        this.#agreement.abortAsked(output.ending)
        return
      case 'start_load':
        this.books.ofPeer(proc).isArmed = false
        return
      case 'cancel_stage':
        this.#course.cancelled(proc, output)
        return
      case 'run_stage':
        this.#course.runs(proc, output)
        return
      case 'plan_finished':
        this.#course.finished(proc, output)
        return
      case 'progress':
        this.#course.shows(proc, output)
        return
      case 'leader_elected':
        if (output.ballot.peer === proc.member.peer) this.#agreement.elected(proc, output.ballot)
        return
      default:
        return
    }
  }

  /** The plan that this peer is preparing for. */
  proposedTo(proc: Proc): string | null {
    return this.books.ofPeer(proc).proposed?.uid ?? null
  }

  /** The plan that this peer is running, according to its outputs. */
  planOf(proc: Proc): string | null {
    return this.books.ofPeer(proc).plan
  }

  /** It continues alone in its current plan. */
  isAlone(proc: Proc): boolean {
    return this.books.ofPeer(proc).unilateral
  }
}
