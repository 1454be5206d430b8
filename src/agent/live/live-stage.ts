/** The course of the running stage, for the live page: its lines, events and trends, also of the time in which nobody listened. */

import { type Cause, FINDINGS, type KindValues, type RunEvent, trendInWords } from '../../criteria/mod.ts'
import type { MachinesOverTime, StageSeries } from '../../report/mod.ts'
import type { HeldEdition } from '../../results/folder/editions/editions.ts'
import { clientName } from '../../results/machines/clients.ts'
import { Editions, eventsSoFar, type Happening, type ToldEdition, trendsSoFar } from '../../results/mod.ts'
import { knownSpanOf } from '../../results/reports/processes.ts'
import { decodeReport, ifReadable } from '../../results/reports/stage-report.ts'
import { sumOf } from '../../results/reports/stage-result.ts'
import type { MachineRow } from '../../work/machines/sample.ts'
import { withSamples } from '../../work/results/editions.ts'
import type { Row } from '../../work/results/rows.ts'
import type { StageProgress } from '../../work/types.ts'
import type { AgentView, StageView } from '../control/progress.ts'
import { StageHappenings } from './live-happenings.ts'
import { StageSamples } from './live-samples.ts'

/** Editions are read for about this long at a time, ms. The rest waits for the next update of the page. */
const READING_MS = 100
/** After making the course, the server rests this many times as long, because a node's lanes share its CPU. */
const REST_FACTOR = 20
/** On a busy host, the time taken is mostly that of other processes, ms. */
const REST_MS_MAX = 4000

/** What the page shows of the stage so far. */
export interface Course {
  readonly series: StageSeries | null
  readonly machines: MachinesOverTime | undefined
  readonly events: readonly RunEvent[]
  readonly trends: readonly string[]
  /** The agents whose past is missing, each with the second up to which it may be. */
  readonly missing: ReadonlyMap<string, number>
}

/** The state of the stage at the moment for which its course is made. */
export interface StageNow {
  readonly planned: StageView
  readonly agents: readonly AgentView[]
  /** The agents whose next reports will add to the total. */
  readonly awaited: readonly string[]
  /** When the load began: in seconds on the report's clock, and as Unix ms. */
  readonly from: number
  readonly startAt: number
  /** How long it has run. */
  readonly seconds: number
  /** Returns what the machines did in the intervals of these lines. */
  machinesIn(series: StageSeries | null): MachinesOverTime | undefined
}

/** Keeps what is known about one running stage, from its agents' progress reports and editions. */
export class LiveStage {
  readonly sequence: number
  /** The agents that began it. */
  readonly members: ReadonlySet<string>
  readonly samples: StageSamples
  readonly happenings: StageHappenings
  /** When its load began by an agent's word: Unix ms on the leader's clock. Null before the first edition was read. */
  startedAt: number | null = null
  /** The editions that were read. */
  readonly #readEditions = new WeakSet<HeldEdition>()
  readonly #onMissedRow: (row: MachineRow) => void
  /** The last edition's result. The kinds of stages tell by its fields whether they set their own pace. */
  #kindFields: KindValues = {}
  /** The last course, and until when it is used again. */
  #cached: { readonly course: Course; readonly restUntil: number } | null = null

  /** `onMissedRow` gets what the agents' hosts did, when their editions fill a gap. */
  constructor(sequence: number, members: readonly string[], onMissedRow: (row: MachineRow) => void = () => {}) {
    this.#onMissedRow = onMissedRow
    this.sequence = sequence
    this.members = new Set(members)
    this.samples = new StageSamples(members.length)
    this.happenings = new StageHappenings(members.length)
  }

  hear(peer: string, agent: string, progress: StageProgress): void {
    this.happenings.hear(peer, agent, progress, this.samples.add(agent, progress, peer))
  }

  /** Reads the new editions of this stage in a store. Decoding takes time, so call it only while somebody reads the page. */
  readFrom(editions: Editions): void {
    const endAt = performance.now() + READING_MS
    for (const held of editions.all()) {
      if (held.report.sequence !== this.sequence || this.#readEditions.has(held)) continue
      this.#readEditions.add(held)
      this.#readEdition(held)
      if (performance.now() > endAt) return
    }
  }

  /** Reads editions that an agent has sent on request. They aren't kept: those of 1,000 agents would take too much memory. */
  readTold(told: readonly ToldEdition[]): void {
    const editions = new Editions()
    for (const one of told) if (one.sequence === this.sequence) editions.add(one)
    for (const held of editions.all()) this.#readEdition(held)
  }

  /** Returns the lines, events and trends so far. If making them takes long, it returns the last ones for a while. */
  course(now: StageNow): Course {
    const began = performance.now()
    if (this.#cached !== null && began < this.#cached.restUntil) return this.#cached.course

    const course = this.#courseAt(now)
    this.#cached = { course, restUntil: began + Math.min(REST_MS_MAX, REST_FACTOR * (performance.now() - began)) }
    return course
  }

  #courseAt({ planned, agents, awaited, from, startAt, seconds, machinesIn }: StageNow): Course {
    const { sequence, samples } = this
    const until = samples.until(awaited)
    const happenings = this.happenings.all(agents, 1000 * seconds)

    // Events and trends only use whole rows from the time in which all agents worked: the rate falls when the first one ends, and a shorter
    // last row varies more than the others.
    const finished = agents.filter(({ state }) => state !== 'working' && state !== 'dead')
    const ends = finished.map(({ name }) => samples.endOf(name)).filter((second) => second !== 0)
    const evenUntil = Math.min(until, planned.expectedSeconds ?? until, ...ends)
    const rows = samples.total(samples.step * Math.floor(evenUntil / samples.step))

    // Only a load with a duration should have an even rate. In a load with a count, lanes end one after another.
    const isTimed = planned.isChore !== true && planned.expectedSeconds !== null
    const hasEvenLoad = isTimed && !FINDINGS.some((kind) => kind.setsOwnPace?.(this.#kindFields, planned.type))
    const missing = this.#missing(agents, seconds)
    const measured = rows.filter(({ warm }) => !warm)
    const trends = hasEvenLoad && missing.size === 0 ? trendsBetweenLosses(measured, happenings, startAt) : []
    const series = samples.series(sequence, from, until)
    return {
      series,
      machines: machinesIn(series),
      events: eventsSoFar({ sequence, startAt, rows, known: happenings, hasEvenLoad }),
      trends: trends.map(trendInWords).map(({ subject, change }) => `${planned.name}: ${subject} ${change}`),
      missing,
    }
  }

  /** Returns the agents whose past is missing: those with gaps, and those that may have worked and stopped before anybody listened. */
  #missing(agents: readonly AgentView[], seconds: number): Map<string, number> {
    const { samples, members } = this
    const hasStoppedUnheard = ({ name, state }: AgentView): boolean =>
      state !== 'working' && members.has(name) && samples.endOf(name) === 0
    const unheard = samples.hasMissed ? agents.filter(hasStoppedUnheard) : []
    return new Map([...unheard.map(({ name }) => [name, seconds] as const), ...samples.gaps()])
  }

  /** Gives an edition to the happenings and the samples, whose gaps it may fill. */
  #readEdition({ report, samples }: HeldEdition): void {
    const content = ifReadable(decodeReport, report.payload)
    // An edition from before the load has no samples.
    if (content === undefined || content.result.perf.length === 0) return

    const { peer, name: agent, payload } = report
    const { result, offsetMs, isOffsetUnknown } = content
    this.#kindFields = result as unknown as KindValues
    if (isOffsetUnknown !== true) this.startedAt ??= result.startedAt + offsetMs
    this.happenings.read({ ...content, agent, process: peer, payload, late: false, partial: true, delivered: false })

    const measured = sumOf(result.stats)
    const { warmup } = result
    this.samples.fill({
      peer,
      agent,
      second: knownSpanOf(result).untilMs / 1000,
      counts: {
        ops: measured.ops + warmup.ops,
        bytes: measured.bytes + warmup.bytes,
        errors: measured.errors + warmup.errors,
      },
      samples: () => {
        const { perf } = withSamples(result, samples?.all() ?? [])
        const name = clientName(agent, content.about.host)
        for (const { second, machine: sample } of isOffsetUnknown === true ? [] : perf) {
          if (sample) this.#onMissedRow({ name, endedAt: result.startedAt + offsetMs + 1000 * second, sample })
        }
        return perf
      },
    })
  }
}

/** Returns the first change of the rate and of the latency. Fewer agents do another load, so the times between losses are judged apart. */
function trendsBetweenLosses(rows: readonly Row[], happenings: readonly Happening[], startAt: number): Cause[] {
  const losses = happenings.filter(({ kind }) => kind === 'loss')
  const edges = losses.flatMap(({ fromMs, ms, isOpen }) => (isOpen ? [fromMs] : [fromMs, fromMs + ms]))
  const bounds = [0, ...edges.map((ms) => ms / 1000).sort((a, b) => a - b)]

  const causes = bounds.flatMap((from, at) => {
    const until = bounds[at + 1] ?? Number.POSITIVE_INFINITY
    return trendsSoFar({ startAt, rows: rows.filter((row) => row.from >= from && row.second <= until) })
  })
  // Keep the first of each code.
  return causes.filter((cause) => cause === causes.find(({ code }) => code === cause.code))
}
