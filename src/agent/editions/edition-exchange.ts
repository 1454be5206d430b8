/**
 * An edition is a process's report of the running stage so far. Each second, the process sends one to its witnesses: a few agents that keep it
 * in case the process dies. An edition only brings the samples that its receiver lacks. A witness that has missed some answers with `behind`,
 * and gets them with a later edition.
 */

import { z } from 'zod'
import type { Decision, Member, PeerId, ReleaseDecision, StageReport, StartDecision } from '../../barrier/mod.ts'
import { EDITION_BITS, EditionCursor, Editions, roundedEdition, toldEditionSchema } from '../../results/mod.ts'
import { encodeReport, type ReportContent, toldReport } from '../../results/reports/stage-report.ts'
import type { Row } from '../../work/results/rows.ts'
import type { StageResult } from '../../work/types.ts'
import { SamplePacer } from './sample-pacer.ts'
import { editionBytesMax, witnessesOf } from './witnesses.ts'

/** Most barriers are released sooner, and their decision brings the final report to everybody, ms. */
const FINAL_AFTER_MS = 250
/** A post has at most 1 MiB. */
const FINAL_BYTES_MAX = 900_000

/** The samples of an edition come on top of its share of the traffic, with at most this part of it on average. */
const SAMPLES_SHARE = 1 / 8

const messageSchema = z.object({
  uid: z.string(),
  edition: toldEditionSchema.optional(),
  /** From a witness that has missed samples: how many it has. */
  behind: z.object({ sequence: z.number(), count: z.number().int().min(0) }).optional(),
})
type Message = Omit<z.infer<typeof messageSchema>, 'uid'>

export interface ExchangeOptions {
  readonly start: StartDecision
  /** With its name on the roster. */
  readonly self: Pick<Member, 'peer' | 'name'>
  readonly send: (peer: PeerId, text: string) => void
}

/**
 * Returns the state before a stage's first edition. `pass` is 0, or counts the make-ups for lost agents. `bits`: how far the histograms are
 * rounded; they only grow, so a finer form isn't tried again. `hasToldAll`: an edition with wrong data has gone to all agents.
 */
function nothingPublished(sequence: number, pass: number) {
  return { sequence, pass, serial: 0, sampleCount: 0, bits: 0, hasToldAll: false }
}

/** Sends this process's editions, and keeps those of the processes whose witness it is. It lasts for one plan. */
export class EditionExchange {
  readonly editions = new Editions()
  readonly #options: ExchangeOptions
  readonly #roster: readonly string[]
  /** Every process that has been a member. One that was dropped may still tell of wrong data. */
  readonly #names = new Map<PeerId, string>()
  /** For each receiver, the samples that it has. */
  readonly #cursors = new Map<PeerId, EditionCursor>()
  #members: ReadonlyMap<string, PeerId> = new Map()
  #lost: ReadonlySet<PeerId> = new Set()
  #published = nothingPublished(0, 0)
  /** Limits the bytes of the samples. Each pass gets a new one. */
  #pacer: SamplePacer | undefined

  constructor(options: ExchangeOptions) {
    this.#options = options
    this.#roster = options.start.members.map(({ name }) => name)
    this.#admit(options.start.members)
  }

  /** Higher than that of each edition of the running stage. */
  get nextSerial(): number {
    return this.#published.serial + 1
  }

  /**
   * Keeps `report` as this process's newest edition, and sends it to its witnesses. `recent`: the samples that no earlier edition has
   * brought. `pass`: that of a make-up.
   */
  publish(sequence: number, report: ReportContent, recent: readonly Row[], pass = 0): void {
    const isNewStage = sequence !== this.#published.sequence
    if (isNewStage || pass !== this.#published.pass) {
      this.#published = isNewStage ? nothingPublished(sequence, pass) : { ...this.#published, pass, sampleCount: 0 }
      this.#pacer = undefined
    }

    const published = this.#published
    published.serial += 1
    this.#pacer ??= new SamplePacer(SAMPLES_SHARE * editionBytesMax(this.#roster.length))
    const { result, lines } = this.#pacer.next(report.result, recent)
    published.sampleCount += lines.length

    const key = { ...this.#options.self, sequence, ...(pass > 0 && { pass }) }
    const samples = { count: published.sampleCount, recent: lines }
    const payload = this.#encode({ ...report, result })
    this.editions.add({ ...key, serial: published.serial, status: report.result.status, payload, samples })
    const held = this.editions.get(key)
    if (held === undefined) return

    // Wrong data counts even if no decision carries this edition, so every folder needs it once.
    const isForAll = !published.hasToldAll && hasWrongData(report.result)
    published.hasToldAll ||= isForAll
    for (const peer of this.#receivers(isForAll)) this.#send(peer, { edition: this.#cursorOf(peer).tell(held) })
  }

  /**
   * Publishes the final report. `atOnce`: how many witnesses get it now. The others get it if the barrier stays open, so a quick barrier
   * costs no further messages.
   */
  publishFinal(report: StageReport, content: ReportContent, atOnce: number): void {
    this.editions.add(report)
    const held = this.editions.get(report)
    const sendTo = (peers: readonly PeerId[]): void => {
      // A decision drops the editions that it has settled.
      const isStillHeld = held !== undefined && this.editions.get(report) === held
      if (peers.length === 0 || !isStillHeld) return
      const { payload } = report.payload.length > FINAL_BYTES_MAX ? toldReport(content, FINAL_BYTES_MAX) : report
      for (const peer of peers) this.#send(peer, { edition: { ...report, payload } })
    }

    const receivers = this.#receivers(hasWrongData(content.result))
    sendTo(receivers.slice(0, atOnce))
    setTimeout(() => sendTo(receivers.slice(atOnce)), FINAL_AFTER_MS).unref()
  }

  /**
   * Keeps the edition in a document, or notes which samples a witness lacks. Call it with every document that another agent sends. A
   * process can only send its own editions.
   */
  receive(from: PeerId, document: unknown): void {
    const message = messageSchema.safeParse(document).data
    const { start, self } = this.#options
    if (message?.uid !== start.plan.uid) return
    const { edition, behind } = message

    if (behind !== undefined) {
      const samples = this.editions.get({ ...self, ...behind })?.samples
      if (samples) this.#cursors.get(from)?.rewind(samples, behind.count)
    }

    const isSendersOwn = edition?.peer === from && edition.name === this.#names.get(from)
    if (!isSendersOwn || edition.sequence > start.spec.stages.length) return
    this.editions.add(edition)
    const count = this.editions.get(edition)?.samples?.count
    if (count !== undefined && count < (edition.samples?.count ?? 0)) {
      this.#send(from, { behind: { sequence: edition.sequence, count } })
    }
  }

  /** Updates the members, and drops the editions that a decision has settled. Call it for the start, each release and an abort. */
  note(decision: Decision): void {
    this.#admit(decision.members)
    this.editions.settle(decision)
  }

  /** Updates the members. Result folders don't record changes, so reports of replaced processes stay as editions until the barrier. */
  noteChange({ members, reports }: ReleaseDecision): void {
    this.#admit(members)
    for (const report of reports) if (report.peer !== this.#options.self.peer) this.editions.add(report)
  }

  /** Stops sending editions to lost members. `dead`: all members that the leader calls lost at present. */
  noteLost(dead: readonly PeerId[]): void {
    this.#lost = new Set(dead)
  }

  #admit(members: readonly Member[]): void {
    this.#members = new Map(members.map(({ name, peer }) => [name, peer]))
    for (const { peer, name } of members) this.#names.set(peer, name)
  }

  #receivers(isForAll: boolean): PeerId[] {
    const { self } = this.#options
    const isPresent = (name: string): boolean => {
      const peer = this.#members.get(name)
      return peer !== undefined && peer !== self.peer && !this.#lost.has(peer)
    }
    const names = isForAll ? this.#roster.filter(isPresent) : witnessesOf(self.name, this.#roster, isPresent)
    return names.flatMap((name) => this.#members.get(name) ?? [])
  }

  /** Encodes an edition, and rounds its histograms until it fits its share of the traffic. The coarsest form is sent even if it is too large. */
  #encode(report: ReportContent): string {
    const share = editionBytesMax(this.#roster.length)
    while (true) {
      const { bits } = this.#published
      const payload = encodeReport({ ...report, result: roundedEdition(report.result, bits) })
      const coarser = EDITION_BITS.find((more) => more > bits)
      if (payload.length <= share || coarser === undefined) return payload
      this.#published.bits = coarser
    }
  }

  #cursorOf(peer: PeerId): EditionCursor {
    return this.#cursors.getOrInsertComputed(peer, () => new EditionCursor())
  }

  #send(peer: PeerId, message: Message): void {
    this.#options.send(peer, JSON.stringify({ uid: this.#options.start.plan.uid, ...message }))
  }
}

function hasWrongData({ failures }: StageResult): boolean {
  return failures.some((failure) => failure.class === 'wrong_data')
}
