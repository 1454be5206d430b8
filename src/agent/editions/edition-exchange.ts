/** Sends this process's editions to its witnesses, and keeps those of the processes whose witness it is. It lasts for one plan. */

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
 * Sends this process's editions (its results so far) to the peers that keep them in case it dies, and keeps the editions of other agents in
 * turn. It lasts for one plan.
 */
export class EditionExchange {
  readonly editions = new Editions()
  readonly #options: ExchangeOptions
  readonly #roster: readonly string[]
  /** Every process that has been a member. One that was dropped may still tell of wrong data. */
  readonly #names = new Map<PeerId, string>()
  readonly #cursors = new Map<PeerId, EditionCursor>()
  #members: ReadonlyMap<string, PeerId> = new Map()
  #lost: ReadonlySet<PeerId> = new Set()
  /** Of the running stage. `bits`: how far its histograms are rounded. They only grow, so a finer form isn't tried again. */
  #own = { sequence: 0, pass: 0, serial: 0, samples: 0, bits: 0, hasToldAll: false }
  /** Of the running stage, or of its running pass. */
  #pacer: SamplePacer | undefined

  constructor(options: ExchangeOptions) {
    this.#options = options
    this.#roster = options.start.members.map(({ name }) => name)
    this.#admit(options.start.members)
  }

  /** Higher than that of each edition of the running stage. */
  get nextSerial(): number {
    return this.#own.serial + 1
  }

  /**
   * Keeps `report` as this process's newest edition, and sends it to its witnesses. `recent`: the samples that no earlier edition has
   * brought. `pass`: that of a make-up.
   */
  publish(sequence: number, report: ReportContent, recent: readonly Row[], pass = 0): void {
    if (sequence !== this.#own.sequence || pass !== this.#own.pass) this.#pacer = undefined
    if (sequence !== this.#own.sequence)
      this.#own = { sequence, pass, serial: 0, samples: 0, bits: 0, hasToldAll: false }
    if (pass !== this.#own.pass) this.#own = { ...this.#own, pass, samples: 0 }
    const own = this.#own
    own.serial += 1
    this.#pacer ??= new SamplePacer(SAMPLES_SHARE * editionBytesMax(this.#roster.length))
    const { result, lines } = this.#pacer.next(report.result, recent)
    own.samples += lines.length

    const key = { ...this.#options.self, sequence, ...(pass > 0 && { pass }) }
    const samples = { count: own.samples, recent: lines }
    const payload = this.#encode({ ...report, result })
    this.editions.add({ ...key, serial: own.serial, status: report.result.status, payload, samples })
    const held = this.editions.get(key)
    if (held === undefined) return

    // Wrong data counts even if no decision carries this edition, so every folder needs it once.
    const isForAll = !own.hasToldAll && hasWrongData(report.result)
    own.hasToldAll ||= isForAll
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
      if (peers.length === 0 || held === undefined || this.editions.get(report) !== held) return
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

    const isOwn = edition?.peer === from && edition.name === this.#names.get(from)
    if (!isOwn || edition.sequence > start.spec.stages.length) return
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

  /**
   * Updates the members, and keeps the reports of replaced processes as editions until the barrier, because result folders don't record
   * changes.
   */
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

  /** If even the coarsest form is larger than its share, it is sent all the same: right figures matter more than the traffic. */
  #encode(report: ReportContent): string {
    const share = editionBytesMax(this.#roster.length)
    while (true) {
      const { bits } = this.#own
      const payload = encodeReport({ ...report, result: roundedEdition(report.result, bits) })
      const coarser = EDITION_BITS.find((more) => more > bits)
      if (payload.length <= share || coarser === undefined) return payload
      this.#own.bits = coarser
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
