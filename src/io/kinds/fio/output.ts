/** Parses fio's output: JSON documents from a line `{` to a line `}`, with messages in between. */

import { z } from 'zod'
import { jsonIn } from '../../../shared/json-in.ts'
import { isOn, isReported, type JobSection, optionOf, verifies } from '../../../work/kinds/fio/job-file.ts'

const amount = z.number().min(0)

const latency = z.object({
  min: amount,
  max: amount,
  mean: amount,
  N: amount,
  /** Number of latencies per bin, by the middle of the bin in ns. */
  bins: z.record(z.string().regex(/^\d+$/), amount).default({}),
})

const transfers = z
  .object({ io_bytes: amount, total_ios: amount, runtime: amount, lat_ns: latency, clat_ns: latency.optional() })
  // Engines for metadata, such as filecreate and filestat, only record completion latencies.
  .transform(({ clat_ns, ...rest }) =>
    rest.lat_ns.N === 0 && clat_ns !== undefined ? { ...rest, lat_ns: clat_ns } : rest,
  )

const job = z.object({
  jobname: z.string(),
  'job options': z.record(z.string(), z.string()).default({}),
  /** An errno; 0 for none. */
  error: z.number().int(),
  /** Seconds. */
  eta: amount.optional(),
  /** Number of all errors, if the job continues after the first one. */
  total_err: amount.optional(),
  /** With `latency_target`: the depth that fio has settled on. */
  latency_depth: amount.optional(),
  read: transfers,
  write: transfers,
  trim: transfers,
  /** fio always reports 0 operations here; the number of latencies is right. */
  sync: z.object({ lat_ns: latency }),
})

const fioDocument = z.object({ jobs: z.array(job).max(10_000) })

export type FioDocument = z.output<typeof fioDocument>
export type FioJobFigures = z.output<typeof job>
export type FioLatency = z.output<typeof latency>

/**
 * Returns fio's report with each job's `ioengine`, `ramp_time`, `verify_only` and `verify_pass`, which say what its figures mean. fio
 * lists only the options that a section sets itself, and has no option for the last.
 */
export function withOptions(document: FioDocument, sections: readonly JobSection[]): FioDocument {
  const reported = sections.filter(isReported)
  const jobs = document.jobs.map((job, at) => {
    const section = reported[at]
    if (section === undefined) return job
    const options = {
      ioengine: optionOf(section, 'ioengine') ?? '',
      ramp_time: optionOf(section, 'ramp_time') ?? '0',
      verify_only: isOn(section, 'verify_only') ? '1' : '0',
      verify_pass: verifyPassOf(section),
    }
    return { ...job, 'job options': options }
  })
  return { jobs }
}

/**
 * Tells whether a section reads its blocks back after it has written them: its reads are `all` of that pass, or only `some`, as in a mix.
 * With `verify_backlog`, it reads them back while it writes. fio 3.33 then times only the last of these reads, which gives no true rate.
 */
function verifyPassOf(section: JobSection): 'all' | 'some' | 'none' {
  const rw = optionOf(section, 'rw') ?? 'read'
  const hasPass =
    /write|rw/.test(rw) &&
    !isOn(section, 'verify_only') &&
    (optionOf(section, 'verify_backlog') ?? '0') === '0' &&
    verifies(section)
  if (!hasPass) return 'none'
  return /^(rand)?(rw|readwrite)/.test(rw) ? 'some' : 'all'
}

/** Maximum number of messages to keep. */
const MESSAGES_MAX = 100
const DOCUMENT_CHARS_MAX = 64 * 1024 * 1024

/** Parses fio's output as it arrives. It passes each complete JSON report to `onDocument`, and keeps the other lines as messages. */
export class FioOutput {
  onDocument: (document: FioDocument) => void = () => {}
  readonly #messages: string[] = []
  #rest = ''
  #document: string[] | null = null
  #chars = 0
  #last = ''

  /** Adds a piece of the output. */
  add(text: string): void {
    const lines = (this.#rest + text).split('\n')
    this.#rest = lines.pop() ?? ''
    for (const line of lines) this.#take(line)
  }

  #take(line: string): void {
    if (this.#document === null) {
      if (line === '{') this.#document = [line]
      else if (line.trim() !== '' && this.#messages.length < MESSAGES_MAX) this.#messages.push(line.trim())
      return
    }
    this.#document.push(line)
    this.#chars += line.length
    if (line !== '}' && this.#chars < DOCUMENT_CHARS_MAX) return
    const text = this.#document.join('\n')
    this.#document = null
    this.#chars = 0
    const parsed = fioDocument.safeParse(jsonIn(text))
    if (!parsed.success) return
    this.#last = text
    this.onDocument(parsed.data)
  }

  /** The last complete document as text; '' if there is none yet. */
  get last(): string {
    return this.#last
  }

  /** fio's messages, without the notes that every run has. */
  get messages(): readonly string[] {
    return this.#messages.filter((line) => !/Saving output of prerun|^note: |terminating on signal/.test(line))
  }
}
