/**
 * The newest edition of each report that a peer has heard of, and that no barrier has carried yet. Agents, the submitter and the reader
 * of a result folder all keep editions in this way. Nothing is decoded until somebody needs a whole report. No I/O.
 */

import { z } from 'zod'
import {
  barrierLimits,
  type Decision,
  type PeerId,
  rankOf,
  type StageReport,
  type StartDecision,
} from '../../../barrier/mod.ts'
import { withSamples } from '../../../work/results/editions.ts'
import { samplesMax } from '../../../work/results/measuring.ts'
import { decodeReport, ifReadable, reportForDecision } from '../../reports/stage-report.ts'
import { SampleLog, sampleNewsSchema } from './sample-log.ts'

/** Agents publish at the same moments. Listeners hear of a change this much later, so that one write has the editions of all, ms. */
const GATHER_MS = 100

/** An edition as it travels, and as a line in a result folder. */
export const toldEditionSchema = z.object({
  /** These two are the key, because a process has one report of a stage. */
  sequence: z.number().int().min(1).max(barrierLimits.stagesMax),
  peer: z.string().max(256),
  name: z.string().max(256),
  /** Missing in the final report. */
  serial: z.number().int().min(0).optional(),
  /** Only from a helper of a make-up. A later pass replaces all of an earlier one, and tells its samples anew. */
  pass: z.number().int().min(1).optional(),
  status: z.enum(['ok', 'failed']),
  payload: z.string().max(barrierLimits.payloadCharsMax),
  /** Missing if the payload contains all samples. */
  samples: sampleNewsSchema.optional(),
})
export type ToldEdition = z.infer<typeof toldEditionSchema>

export interface HeldEdition {
  readonly report: StageReport
  /** Shared by all editions of the report. Null if the payload contains the samples. */
  readonly samples: SampleLog | null
}

type Key = Pick<StageReport, 'sequence' | 'peer'>

/** Returns the key of one process's report of one stage. */
export const keyOf = ({ sequence, peer }: Key): string => `${sequence} ${peer}`

/** Keeps the newest edition (partial results of a running stage) of each process in memory, until a decision contains its report. */
export class Editions {
  readonly #held = new Map<string, HeldEdition>()
  /** For each process, the last report that a barrier has carried. Editions that were on their way must not bring it back. */
  readonly #carried = new Map<PeerId, { readonly sequence: number; readonly rank: number }>()
  readonly #listeners = new Set<() => void>()
  #gathering: NodeJS.Timeout | undefined

  /** Keeps an edition and its new samples. It ignores an edition that is older than the one it has. */
  add({ sequence, peer, name, serial, pass, status, payload, samples: news }: ToldEdition): void {
    const report = {
      sequence,
      peer,
      name,
      status,
      payload,
      ...(serial === undefined ? {} : { serial }),
      ...(pass && { pass }),
    }
    const held = this.get(report)
    if (this.#isCarried(report) || (pass ?? 0) < (held?.report.pass ?? 0)) return

    const known = held?.report.pass === pass ? held : undefined
    if (news !== undefined) known?.samples?.add(news)
    // With equal ranks, a whole report wins: it may have samples that were missed here, or the outcomes of more commands.
    const isAsNew = known === undefined || rankOf(report) >= rankOf(known.report)
    const isRepeated = known !== undefined && news !== undefined && rankOf(report) === rankOf(known.report)
    if (!isAsNew || isRepeated) return

    const samples = news === undefined ? null : (known?.samples ?? new SampleLog())
    if (news !== undefined) samples?.add(news)
    this.#held.set(keyOf(report), { report, samples })
    this.#changed()
  }

  addAllOf(other: Editions): void {
    for (const held of other.all()) this.add(new EditionCursor().tell(held))
  }

  get(key: Key): HeldEdition | undefined {
    return this.#held.get(keyOf(key))
  }

  all(): HeldEdition[] {
    return [...this.#held.values()]
  }

  /** All editions as whole reports. Making them takes time. */
  reports(start: StartDecision): StageReport[] {
    return this.all().map((held) => wholeReport(held, start))
  }

  /**
   * Drops the editions that a decision contains. Call it for each release or abort. An edition that is newer than the carried one stays,
   * because it may have found wrong data.
   */
  settle(decision: Decision): void {
    if (decision.kind === 'start') return

    for (const report of decision.reports) {
      const { sequence, peer, serial } = report
      if (!this.#isCarried(report)) this.#carried.set(peer, { sequence, rank: rankOf(report) })

      // Under `best_effort`, a late member works on, and its later editions need the samples so far.
      const worksOn =
        serial !== undefined && decision.kind === 'release' && decision.members.some((member) => member.peer === peer)
      const held = this.get(report)
      if (held !== undefined && !worksOn && rankOf(held.report) <= rankOf(report)) this.#held.delete(keyOf(report))
    }
  }

  /**
   * Drops all that it knows of the stages after `sequence`. It is for a submitter that has followed a peer which went on alone from there.
   */
  forgetAfter(sequence: number): void {
    for (const [key, { report }] of this.#held) if (report.sequence > sequence) this.#held.delete(key)
    for (const [peer, last] of this.#carried) if (last.sequence > sequence) this.#carried.delete(peer)
  }

  /** Calls back shortly after editions have arrived, until the returned function is called. */
  listen(onChange: () => void): () => void {
    this.#listeners.add(onChange)
    return () => this.#listeners.delete(onChange)
  }

  #isCarried(report: StageReport): boolean {
    const last = this.#carried.get(report.peer)
    if (last === undefined) return false
    return report.sequence === last.sequence ? rankOf(report) <= last.rank : report.sequence < last.sequence
  }

  #changed(): void {
    if (this.#listeners.size === 0) return
    this.#gathering ??= setTimeout(() => {
      this.#gathering = undefined
      for (const onChange of this.#listeners) onChange()
    }, GATHER_MS)
  }
}

/**
 * Joins an edition (partial results of a running stage) and its samples into a report that is small enough for a decision. Without
 * `samples`, the report stays as it is. So does a damaged one, and the results say that it is unreadable.
 */
export function wholeReport({ report, samples }: HeldEdition, { spec, members }: StartDecision): StageReport {
  const content = samples === null ? undefined : ifReadable(decodeReport, report.payload)
  if (samples === null || content === undefined) return report

  const result = withSamples(content.result, samples.all(), samplesMax(members.length))
  return { ...report, payload: reportForDecision({ ...content, result }, spec, members.length).payload }
}

/**
 * Remembers which editions (partial results) and samples one receiver has got, so that it gets each once. The receiver may skip editions.
 */
export class EditionCursor {
  readonly #told = new WeakSet<HeldEdition>()
  readonly #counts = new WeakMap<SampleLog, number>()

  lacks(held: HeldEdition): boolean {
    return !this.#told.has(held)
  }

  /** Returns the edition with the samples that the receiver lacks, and counts them as sent. */
  tell(held: HeldEdition): ToldEdition {
    const { report, samples } = held
    this.#told.add(held)
    if (samples === null) return report

    const news = samples.since(this.#counts.get(samples) ?? 0)
    this.#counts.set(samples, news.count)
    return { ...report, samples: news }
  }

  /** Notes that the receiver has only `count` of these samples, because a message was lost. */
  rewind(samples: SampleLog, count: number): void {
    this.#counts.set(samples, count)
  }
}
