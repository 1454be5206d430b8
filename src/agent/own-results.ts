/** This agent's result folder for one plan: it opens the journal at the start, and completes the folder at the end. */

import type { StageReport } from '../barrier/mod.ts'
import { NO_OUTLINE, type Verdict } from '../criteria/mod.ts'
import type { Mesh } from '../mesh/mod.ts'
import { writeReport } from '../report/mod.ts'
import {
  type Editions,
  Journal,
  markOwner,
  type Owner,
  type PlanEnd,
  Recorder,
  type RunSummary,
  readEditions,
  removeEditions,
  takeOverFormer,
  unpackJournal,
  wasTakenOver,
  withUnwritten,
} from '../results/mod.ts'
import { describeFailure } from '../shared/system/failure.ts'
import type { AgentRuntime } from './agent-runtime.ts'
import { watchFolder } from './editions/folder-heirs.ts'
import type { Observers } from './observer.ts'

export interface ResultOptions {
  readonly mesh: Mesh
  readonly observers: Observers
  readonly runId: string
  /** Parent of the result folders. */
  readonly out: string
  /**
   * What follows when a plan ends. `all`: the tables, the logs and the page. `verdict`: no files, but the exit code needs the
   * results. `nothing`: the exit code only says how the plan ended.
   */
  readonly atEnd: 'all' | 'verdict' | 'nothing'
}

interface Completed {
  /** `passed` if `atEnd` is `nothing`. If writing has failed, the run is unfinished at best, whatever the stages measured. */
  readonly verdict: Verdict
  readonly isWhole: boolean
  /** Empty if this process has no folder. */
  readonly dir: string
}

/** A write that fails only leads to a warning. Disposing it ends the watch for a process that takes the folder over. */
export class OwnResults {
  readonly recorder = new Recorder<Journal>((what, error) =>
    this.#options.observers.warn(`Could not write ${what}`, error),
  )
  readonly #options: ResultOptions
  readonly #runtime: AgentRuntime
  readonly #editions: Editions
  readonly #opened: Promise<unknown>
  readonly #disposed = new AbortController()
  /** The owner that this process has written into its folder. Null unless a later process may take the folder over. */
  #owner: Owner | null = null

  /** `onTakenOver` gets the reason if another process takes the folder over. */
  constructor(
    options: ResultOptions,
    runtime: AgentRuntime,
    editions: Editions,
    onTakenOver: (reason: string) => void,
  ) {
    this.#options = options
    this.#runtime = runtime
    this.#editions = editions
    this.#opened = this.recorder
      .use(() => this.#open(onTakenOver))
      .catch((error) => options.observers.warn('Cannot write results', error))
    // Later writes wait for the folder.
    this.recorder.write('results', () => this.#opened)
  }

  async #open(onTakenOver: (reason: string) => void): Promise<Journal> {
    const { out, runId, observers } = this.#options
    const { start } = this.#runtime
    const outline = (await this.#runtime.outline()) ?? NO_OUTLINE
    observers.outline(start.plan, outline)

    const journal = await Journal.open({ out, runId, start, outline })
    this.recorder.keepEditions(journal.folder.dir, this.#editions, start.spec)
    await this.#claim(journal, onTakenOver).catch((error) =>
      observers.warn("Could not take over the former process's results", error),
    )
    return journal
  }

  /**
   * In a plan with `rejoin`, marks the result folder as this process's. If the process has come back, it also collects the editions that
   * its predecessors have left.
   */
  async #claim({ folder }: Journal, onTakenOver: (reason: string) => void): Promise<void> {
    const { start, agent, entry } = this.#runtime
    const { mesh } = this.#options
    if (start.spec.stages.every(({ barrier }) => barrier.rejoinMs === undefined)) return

    const owner = { planId: start.plan.uid, agent, process: { peer: mesh.peerId, incarnation: mesh.incarnation } }
    await markOwner(folder.dir, owner)
    this.#owner = owner
    void watchFolder(mesh, folder.dir, owner, this.#disposed.signal, onTakenOver)
    if (entry !== 'returned') return

    for (const former of await takeOverFormer(folder, owner)) {
      for (const report of await readEditions(former, start)) this.#editions.add(report)
      await removeEditions(former)
    }
  }

  /** Returns the path for a log in the result folder, or null if results aren't written here. */
  async logFile(name: string): Promise<string | null> {
    try {
      await this.#opened
      return (await this.recorder.results?.folder.logFile(this.#runtime.agent, name)) ?? null
    } catch (error) {
      this.#options.observers.warn('Cannot write logs into the result folder', error)
      return null
    }
  }

  /** Ends the journal, and writes the files that `atEnd` asks for. `undelivered`: the reports that no decision contains. */
  async complete(end: PlanEnd, undelivered: readonly StageReport[]): Promise<Completed> {
    const { atEnd, observers } = this.#options
    await this.recorder.written
    await this.recorder.closeEditions()

    const journal = this.recorder.results
    const isOwn = journal !== null && (this.#owner === null || !(await wasTakenOver(journal.folder, this.#owner)))
    if (!isOwn) return { verdict: 'unfinished', isWhole: false, dir: '' }

    const { dir } = journal.folder
    let summary: RunSummary | null = null
    try {
      await journal.end(end, undelivered, this.#runtime.agent)
      await removeEditions(dir)
      if (atEnd === 'nothing') return { verdict: 'passed', isWhole: true, dir }
      summary = atEnd === 'all' ? await unpackJournal(dir) : await journal.summary()
      if (atEnd === 'all') await writeReport(dir)
      return { verdict: summary?.verdict ?? 'unfinished', isWhole: true, dir }
    } catch (error) {
      observers.warn('Could not complete the results', error)
      // What is left may still show that data was lost.
      summary ??= await journal.summary().catch(() => null)
      const verdict = summary === null ? 'unfinished' : withUnwritten(summary, describeFailure(error).message).verdict
      return { verdict, isWhole: false, dir }
    }
  }

  [Symbol.dispose](): void {
    this.#disposed.abort()
  }
}
