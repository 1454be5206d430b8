/**
 * When a launcher stops the agents of a plan that didn't complete, it learns what no decision has: the work of the agents that missed the
 * end, and that their processes are gone. This file brings both into the results.
 */

import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { writeReport } from '../../report/mod.ts'
import { firstUnreleased, LateWork, type RunSummary, rebuildWithStopped } from '../../results/mod.ts'
import { EXIT_DATA_LOST } from '../../shared/exit-codes.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import type { SessionEnd } from '../session/session.ts'
import { say } from '../terminal/say.ts'
import { waitOrQuit } from '../terminal/spinner.ts'

export interface PeerWithWork {
  readonly agent: string
  /** Returns its result folders on this machine. If it is on another host, it fetches the files with these `patterns` into `draft`. */
  resultFolders(patterns: readonly string[], draft: string): Promise<readonly string[]>
}

/** Collects the late work and the confirmed ends of a run's agents while the launcher leaves them. */
export class LooseEnds {
  /** The agents that may still be working. */
  readonly unconfirmed: ReadonlySet<string>
  readonly #dir: string
  readonly #summary: RunSummary
  /** The agents whose final report isn't in the totals. */
  readonly #lacking: ReadonlySet<string>
  readonly #stopped = new Set<string>()
  #lateWork: Promise<LateWork> | undefined
  #hasNewWork = false

  /** Returns null if there is nothing to learn, as after a completed plan or an abort that all agents have confirmed. */
  static of({ status, summary, results, isWhole, mayGoOn }: SessionEnd): LooseEnds | null {
    if (status === 'completed' || summary === null || results === null || !isWhole || mayGoOn) return null

    const looseEnds = new LooseEnds(results.dir, summary)
    return looseEnds.#lacking.size + looseEnds.unconfirmed.size === 0 ? null : looseEnds
  }

  private constructor(dir: string, summary: RunSummary) {
    this.#dir = dir
    this.#summary = summary
    this.#lacking = new Set(lackingFinalReport(summary))
    this.unconfirmed = new Set(summary.mayStillWork?.map(({ agent }) => agent))
  }

  /** Notes that the agent's process has ended. */
  noteStopped(agent: string): void {
    this.#stopped.add(agent)
  }

  /** Copies the newest reports of a stopped peer into the result folder, if the totals lack them. Rejects unless they have arrived. */
  async fetchWork(peer: PeerWithWork): Promise<void> {
    if (!this.#lacking.has(peer.agent)) return

    this.#lateWork ??= LateWork.of(this.#dir)
    const lateWork = await this.#lateWork
    await using draft = await mkdtempDisposable(path.join(tmpdir(), 'paceline-late-'))
    for (const folder of await peer.resultFolders(lateWork.filesOf(peer.agent), draft.path)) {
      if (await lateWork.copyFrom(folder, peer.agent)) this.#hasNewWork = true
    }
  }

  /**
   * Makes the results again if anything was news, and returns the new end. Call it when the peers have been left. `quit` ends the wait.
   * Never rejects: it warns, and the folder stays as it was.
   */
  async complete(end: SessionEnd, quit: AbortSignal): Promise<SessionEnd> {
    if (!this.#hasNewWork && ![...this.unconfirmed].some((agent) => this.#stopped.has(agent))) return end

    const rebuilt = this.#rebuild().catch((error: unknown) => {
      say(`warning: cannot update the results: ${describeFailure(error).message}`)
      return null
    })
    const summary = await waitOrQuit(() => 'updating the results', rebuilt, quit)
    if (summary !== null && summary !== 'late')
      return { ...end, summary, exit: summary.verdict === 'data_lost' ? EXIT_DATA_LOST : end.exit }

    if (this.#hasNewWork) say(`"paceline report ${this.#dir}" adds the work that missed the end of the plan`)
    const mayStillWork = this.#summary.mayStillWork?.filter(({ agent }) => !this.#stopped.has(agent))
    return { ...end, summary: { ...this.#summary, ...(mayStillWork && { mayStillWork }) } }
  }

  async #rebuild(): Promise<RunSummary> {
    const summary = await rebuildWithStopped(this.#dir, [...this.#stopped])
    await writeReport(this.#dir, summary)
    return summary
  }
}

/** Returns the members of the unreleased stage whose final report isn't in its totals. */
export function lackingFinalReport(summary: RunSummary): string[] {
  const open = firstUnreleased(summary)
  const stage = summary.stages.find(({ sequence }) => sequence === open)
  if (stage === undefined) return [...summary.agents]

  const unfinished = stage.agents.filter(({ processes }) => processes?.at(-1)?.isFinal === false)
  return [...stage.missing, ...unfinished.map(({ name }) => name)]
}
