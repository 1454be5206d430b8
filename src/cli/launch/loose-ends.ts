/**
 * When a launcher stops the agents of a plan that didn't complete, it learns what no decision has: the work of the agents that missed the
 * end, and that their processes are gone. This file collects both for `settle`.
 */

import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { firstUnreleased, LateWork, type RunSummary } from '../../results/mod.ts'
import { type Outcome, wholeFolder } from '../session/outcome.ts'
import type { Learned } from '../session/settle.ts'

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
  /** The agents whose final report isn't in the totals. */
  readonly #lacking: ReadonlySet<string>
  readonly #stopped = new Set<string>()
  #lateWork: Promise<LateWork> | undefined
  #hasNewWork = false

  /** Returns null if there is nothing to learn, as after a completed plan or an abort that all agents have confirmed. */
  static of(end: Outcome): LooseEnds | null {
    const dir = wholeFolder(end)
    if (end.status === 'completed' || end.summary === null || dir === null) return null

    const looseEnds = new LooseEnds(dir, end.summary)
    return looseEnds.#lacking.size + looseEnds.unconfirmed.size === 0 ? null : looseEnds
  }

  private constructor(dir: string, summary: RunSummary) {
    this.#dir = dir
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

  /** Returns what is news for the results. Call it when the peers have been left. */
  learned(): Learned {
    return { stopped: [...this.#stopped.intersection(this.unconfirmed)], hasLateWork: this.#hasNewWork }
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
