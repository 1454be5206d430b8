/**
 * The report of a long stage has joined samples. If the plan writes `perf_log.interval`, each process also appends every sample to a
 * file of its own, and the logs of a folder that has this file get those instead. No figure or verdict depends on them.
 */

import { closeSync, openSync, readSync } from 'node:fs'
import { appendFile, copyFile, readdir } from 'node:fs/promises'
import path from 'node:path'
import { describeReason } from '../../shared/io-errors.ts'
import { ownFileMode } from '../../shared/system/user-umask.ts'
import type { PerfSample, Row } from '../../work/results/rows.ts'
import { movedRow } from '../../work/results/rows.ts'
import { SAMPLE_LINE_CELLS, sampleInLine, sampleLine } from '../../work/results/sample-cells.ts'
import { type AgentStage, processesOf, shiftOf } from '../reports/processes.ts'
import { finerSamples } from '../tables/finer-samples.ts'
import { ResultsError } from './errors.ts'
import { agentFolder, makeFolder, unwritableError } from './files/atomic-files.ts'
import { sizeOf } from './files/reading.ts'

const KEPT_SAMPLES = /^samples_\d+_\w+\.tsv$/

const HEAD = `${SAMPLE_LINE_CELLS.join('\t')}\n`
/** While a disk hangs, this many rows wait for it. The logs have joined rows for the time of later ones. */
const WAITING_MAX = 10_000
/** The files of 1,000 agents are read side by side. */
const CHUNK_BYTES = 16 * 1024

/** Returns the name of the file in which one process keeps every sample of an iteration. `process`: its peer ID. */
export function keptSamplesName(sequence: number, process: string): string {
  return `samples_${String(sequence).padStart(2, '0')}_${process.slice(-8).replace(/\W/g, '_')}.tsv`
}

/** Appends every sample of one process in one stage to a TSV file. It never syncs. */
export class SampleFile {
  readonly #file: () => Promise<string | null>
  #path: Promise<string | null> | undefined
  #waiting: string[] = []
  #hasFailed = false
  #loss: string | null = null

  /** `file` gives its path; null if the agent has no result folder. */
  constructor(file: () => Promise<string | null>) {
    this.#file = file
  }

  /** Why the file lacks samples so far. Null if it doesn't. */
  get loss(): string | null {
    return this.#loss
  }

  /**
   * Queues a sample, or drops it if too many wait. Returns true if the caller has to call `flush`: otherwise an earlier call is still to
   * come.
   */
  add(sample: Row): boolean {
    if (this.#waiting.length >= WAITING_MAX) {
      this.#loss ??= 'the disk did not answer'
      return false
    }
    return this.#waiting.push(`${sampleLine(sample, '\t')}\n`) === 1
  }

  /**
   * Appends the queued rows, and drops those that can't be written. It only rejects the first time, so that a full disk gives one warning.
   */
  async flush(): Promise<void> {
    const head = this.#path === undefined ? HEAD : ''
    const text = this.#waiting.splice(0).join('')
    try {
      this.#path ??= this.#file()
      const file = await this.#path
      if (file === null) this.#loss ??= 'the result folder could not be created'
      else await appendFile(file, head + text, { mode: ownFileMode() })
    } catch (error) {
      this.#loss ??= describeReason(error instanceof ResultsError ? (error.cause ?? error) : error)
      if (this.#hasFailed) return
      this.#hasFailed = true
      throw error
    }
  }
}

/** Returns the paths of the agents' samples_*.tsv files in a result folder, relative to it. */
export async function keptSamplesIn(dir: string): Promise<string[]> {
  const files: string[] = []
  for (const agent of await readdir(path.join(dir, 'agents')).catch(() => [])) {
    const names = await readdir(path.join(dir, 'agents', agent)).catch(() => [])
    for (const name of names) if (KEPT_SAMPLES.test(name)) files.push(`agents/${agent}/${name}`)
  }
  return files
}

/**
 * Copies the agents' samples_*.tsv files into `dir` from another result folder of the same run. A file that is there already only gives way
 * to a longer one. Throws ResultsError.
 */
export async function copyKeptSamples(from: string, dir: string): Promise<void> {
  for (const name of await keptSamplesIn(from)) {
    if ((await sizeOf(from, name)) <= (await sizeOf(dir, name))) continue

    const file = path.join(dir, name)
    await makeFolder(path.dirname(file))
    await copyFile(path.join(from, name), file).catch((error: unknown) => {
      throw unwritableError(file, error)
    })
  }
}

/** The samples of an agent, as fine as the folder has them. `files`: from `keptSamplesIn`. They are only read as they are needed. */
export function finestSamples(
  dir: string,
  files: ReadonlySet<string>,
  sequence: number,
  agent: AgentStage,
): Iterable<PerfSample> {
  const fileOf = ({ process }: AgentStage): string =>
    `${agentFolder(agent.agent)}/${keptSamplesName(sequence, process)}`
  const kept = processesOf(agent).filter((one) => files.has(fileOf(one)))
  if (kept.length === 0) return agent.result.perf

  const all = function* (): Generator<Row> {
    for (const one of kept) {
      const shift = Math.round(shiftOf(one, agent)) / 1000
      for (const row of samplesIn(path.join(dir, fileOf(one)))) {
        yield shift === 0 ? row : movedRow(row, shift)
      }
    }
  }
  return finerSamples(agent.result.perf, all())
}

/** Skips lines that aren't whole. `finerSamples` notices the gap. */
function* samplesIn(file: string): Generator<Row> {
  let rest = ''
  for (let position = 0; ;) {
    const chunk = chunkOf(file, position)
    if (chunk === '') return
    position += chunk.length

    const lines = `${rest}${chunk}`.split('\n')
    rest = (lines.pop() ?? '').slice(-CHUNK_BYTES)
    for (const line of lines) {
      const sample = sampleInLine(line, '\t')
      if (sample !== null) yield sample
    }
  }
}

const buffer = Buffer.alloc(CHUNK_BYTES)

/** One character for each byte. No file stays open, because a process may only have 1,024. */
function chunkOf(file: string, position: number): string {
  const handle = openSync(file, 'r')
  try {
    return buffer.toString('latin1', 0, readSync(handle, buffer, 0, CHUNK_BYTES, position))
  } finally {
    closeSync(handle)
  }
}
