/** Turns the reports of a running fio into progress, editions and the final result. */

import { isOn, type JobSection } from '../../../work/kinds/fio/job-file.ts'
import { PROGRESS_INTERVAL_MS } from '../../../work/limits.ts'
import { type AgentCause, causeOf, withCauses } from '../../../work/results/causes.ts'
import { editionBits, isUnderWay, withSoFar } from '../../../work/results/editions.ts'
import { coarsenedShare } from '../../../work/results/histogram.ts'
import { SampleList, samplesMax } from '../../../work/results/measuring.ts'
import { plainResult } from '../../../work/results/result.ts'
import type { Failure, OpStats } from '../../../work/results/result-schema.ts'
import { PAUSE_MS_MIN } from '../../../work/results/spans.ts'
import type { RunOptions, StageProgress, StageResult } from '../../../work/types.ts'
import { NOT_BEGUN } from '../../engine/commands/during.ts'
import type { HostMeter, HostReading } from '../../engine/meters/host.ts'
import { resultSince } from '../../system/begin.ts'
import { now } from '../../system/clock.ts'
import { StallMeter } from '../../system/stalls.ts'
import { classOfJob, etaOf, FioSamples, latenciesOf, notesOf, opsOf, statsOf, totalsOf } from './figures.ts'
import { depthOf, loadsOf } from './loads.ts'
import { originIn } from './origins.ts'
import type { FioDocument } from './output.ts'
import { FioPauses } from './pauses.ts'
import { shownJson } from './private-output.ts'
import type { FioEnd, FioRun } from './process.ts'
import { secondsOfSpans, spansOf, trafficOfSpans } from './timing.ts'

/** The others wait for an agent as long as it reports. If fio has no new figures for this long, the last totals are repeated. */
const REPEAT_SECONDS = 3
/** Each report gets an edition. If the next report is this late, an edition goes out without it, ms. */
const LATE_REPORT_MS = 200

/** The rates of a repeated report. */
const NO_RATES = { opsPerSecond: 0, bytesPerSecond: 0, p99Ns: 0, row: undefined, host: undefined }

/** Starts meters. The returned function reads them. */
export type StartMeters = () => () => Partial<StageResult>

export interface MeteredJob {
  readonly run: FioRun
  readonly sections: readonly JobSection[]
  readonly startedAt: number
  /** Number of agents in the stage. */
  readonly agents: number
  readonly meters: DelayedMeters
  readonly host: HostMeter
}

export class FioMeter {
  readonly #job: MeteredJob
  readonly #options: RunOptions
  readonly #samples = new FioSamples()
  readonly #pauses = new FioPauses()
  readonly #perf: SampleList
  readonly #stalls: StallMeter
  readonly #ticker: NodeJS.Timeout
  /** The host's counters at the end of the last sample. */
  #hostBefore: HostReading
  #lastProgress: StageProgress = NOT_BEGUN

  /** Watches until `finish`. */
  constructor(job: MeteredJob, options: RunOptions) {
    const { run, startedAt, agents } = job
    this.#job = job
    this.#options = options
    this.#perf = new SampleList(samplesMax(agents))
    this.#hostBefore = job.host.restart()
    this.#stalls = new StallMeter(startedAt)
    this.#ticker = setInterval(() => this.#tick(), PROGRESS_INTERVAL_MS)

    options.draft?.show(() => this.#beforeReports())
    run.onDocument = (document) => {
      const at = now()
      this.#read(document, at)
      options.draft?.show(() => this.#soFar(at), at + LATE_REPORT_MS)
      options.draft?.urge()
    }
  }

  /** All operations up to the last report. */
  get ops(): number {
    return this.#lastProgress.ops
  }

  finish(end: FioEnd): StageResult {
    clearInterval(this.#ticker)
    return { ...this.#result(resultSince(this.#job.startedAt), end, 0), fioJson: shownJson(end.json) }
  }

  /** Returns the empty edition that stands until fio's first report. Its age says how much work may be missing. */
  #beforeReports(): StageResult {
    const { startedAt } = this.#job
    return withSoFar(plainResult({ startedAt, endedAt: startedAt }), { ageMs: Math.round(now() - startedAt) })
  }

  #soFar(reportedAt: number): StageResult {
    const { run, startedAt } = this.#job
    const state = run.soFar()
    const bits = editionBits(state.document?.jobs.flatMap(opsOf).filter(({ count }) => count > 0).length ?? 0)
    const result = this.#result(withSoFar(plainResult({ startedAt, endedAt: reportedAt })), state, bits)
    // In a ramp time, nothing has been measured yet.
    const seconds = result.stats.length === 0 ? 0 : result.seconds

    const ageMs = Math.round(now() - reportedAt)
    return withSoFar({ ...result, seconds, fioJson: state.json }, { ageMs, roundedShare: coarsenedShare(bits) })
  }

  /** `bits`: see `encodeRounded`. */
  #result(plain: StageResult, end: FioEnd, bits: number): StageResult {
    const figures = withFigures(plain, end, this.#job, bits)
    // A slow job reports rarely, so a long latency may or may not have been a pause. Then, and without operations, pauses stay unknown.
    const seesPauses = end.document?.jobs
      .flatMap(opsOf)
      .every(({ latency }) => !this.#job.run.isSlow || latency.max / 1e6 <= PAUSE_MS_MIN)
    return {
      ...withCauses(figures, [this.#unsurePause(figures)]),
      perf: this.#perf.all(),
      ...(seesPauses === true && figures.stats.length > 0 ? this.#pauses.found() : {}),
    }
  }

  /** Pauses leave out the time in which this agent was stalled. But fio is another process, and may have waited for the storage then. */
  #unsurePause({ stats }: StageResult): AgentCause | null {
    const slowestMs = Math.max(0, ...stats.map(({ maxNs = 0 }) => maxNs / 1e6))
    if (this.#stalls.totalMs === 0 || slowestMs <= PAUSE_MS_MIN) return null

    return causeOf('PAUSE_UNSURE', { seconds: Math.round(slowestMs) / 1000 })
  }

  #tick(): void {
    const seconds = (now() - this.#job.startedAt) / 1000
    this.#stalls.tick(now())
    if (seconds - this.#lastProgress.seconds >= REPEAT_SECONDS)
      this.#report({ ...this.#lastProgress, ...NO_RATES, seconds })
  }

  #read(document: FioDocument, at: number): void {
    const seconds = (at - this.#job.startedAt) / 1000
    this.#stalls.tick(at)
    this.#pauses.read(document, seconds * 1000, this.#stalls.totalMs)
    const ofFio = this.#samples.next(document, seconds)
    if (ofFio === null) return

    const { host } = this.#job
    const sample = { ...ofFio, ...host.between(this.#hostBefore, host.read()) }
    this.#hostBefore = host.latest

    const from = this.#perf.until
    const length = seconds - from
    this.#options.onSample?.({ ...sample, from })
    this.#perf.add(sample)
    const secondsLeft = etaOf(document)
    this.#report({
      seconds,
      ...totalsOf(document),
      opsPerSecond: sample.ops / length,
      bytesPerSecond: sample.bytes / length,
      p99Ns: sample.p99Ns,
      row: { ...ofFio, from },
      done: secondsLeft === null ? null : seconds / (seconds + secondsLeft),
      latencies: latenciesOf(document),
      host: host.recent(),
    })
  }

  #report(progress: StageProgress): void {
    this.#lastProgress = progress
    this.#options.onProgress?.(progress)
  }
}

/** Starts the meters of the host only after the delay and the ramp time of a fio job, so that they leave out both. */
export class DelayedMeters {
  /** When they started, in ms after the common start. */
  sinceMs = 0
  /** What they have measured; nothing if they never started. */
  read: () => Partial<StageResult> = () => ({})
  #timer: NodeJS.Timeout | undefined

  start(startMeters: StartMeters, startedAt: number, delayMs: number): void {
    if (delayMs === 0) this.read = startMeters()
    else {
      this.#timer = setTimeout(() => {
        this.sinceMs = now() - startedAt
        this.read = startMeters()
      }, delayMs)
    }
  }

  cancel(): void {
    clearTimeout(this.#timer)
  }
}

/** Adds fio's figures and those of the host's meters to a result. */
function withFigures(result: StageResult, end: FioEnd, { sections, meters }: MeteredJob, bits: number): StageResult {
  const { document, messages, output, exitCode } = end
  const { traffic: ofHost, ...metered } = meters.read()
  const ended = { ...result, ...metered, exitCode, output }
  if (document === null) return ended

  // A span says when one section was measured. A load is a set of sections that results show together.
  const spans = spansOf(document, sections, end.departures, result.endedAt - result.startedAt)
  const loads = loadsOf(sections, document)
  const stats = document.jobs.flatMap((job) => {
    const load = loads.find(({ jobs }) => jobs.includes(job))?.name
    const span = spans?.find((one) => one.job === job)
    return statsOf(job, span, bits).map((row) => (load === undefined ? row : { ...row, load }))
  })

  const { latencyFrom } = ended.measuring
  const measuring = {
    ...ended.measuring,
    lanes: depthOf(sections, document),
    ...(loads.length > 0 && { loads: loads.map(({ name, lanes }) => ({ name, lanes, latencyFrom })) }),
  }
  const failures = stats.filter(({ errors }) => errors > 0).map((row) => failureOf(row, document, sections, messages))
  // Without spans, sections may have taken turns, and only the whole time is sure not to overstate the rates.
  const seconds = spans === null || spans.length === 0 ? result.seconds : secondsOfSpans(spans)
  const traffic = ofHost && spans && trafficOfSpans(ofHost, spans, meters.sinceMs)
  // With `pre_read`, a section's measured time begins at an unknown moment after the gate.
  const hasHiddenStarts = sections.length > 1 && sections.some((section) => isOn(section, 'pre_read'))
  const parts = spans?.map(({ job, beganMs, ms }) => ({ name: job.jobname.slice(0, 1000), afterMs: beganMs, ms }))

  const all = {
    ...ended,
    stats,
    failures,
    measuring,
    seconds,
    ...(traffic && { traffic }),
    ...(parts && !hasHiddenStarts && { parts }),
  }
  const notes = notesOf(document).filter((note) => !(isUnderWay(result) && note?.code === 'FIO_ENDED_IN_RAMP'))
  return withCauses(all, notes)
}

function failureOf(
  { op, job, errors }: OpStats,
  { jobs }: FioDocument,
  sections: readonly JobSection[],
  messages: readonly string[],
): Failure {
  const reason = `fio job ${job}: ${reasonIn(messages)}`.slice(0, 500)
  const errorClass = classOfJob(jobs.find(({ jobname }) => jobname === job))
  const origin = errorClass === 'wrong_data' && { origin: originIn(sections, messages) }
  return { op, reason, class: errorClass, ...origin, count: errors }
}

/** Picks the line that says why fio failed: the first that looks like an error, because fio prints the cause before its consequences. */
export function reasonIn(messages: readonly string[]): string {
  return (
    messages.find((line) => /error|fail|bad |cannot|not |need to/i.test(line)) ?? messages[0] ?? 'it gave no reason'
  )
}
