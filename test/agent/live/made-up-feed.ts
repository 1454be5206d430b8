/** The pages of a command, fed with the documents of a made-up run: a prepare, and then reads for eight hours. */

import { onTestFinished } from 'vitest'
import type { AskedMesh } from '../../../src/agent/control/ask-peers.ts'
import type { NodeDocument } from '../../../src/agent/control/client-protocol.ts'
import { CommandPages, type CounterStore, startHttp } from '../../../src/agent/live/mod.ts'
import type { ReadinessDigest } from '../../../src/barrier/mod.ts'
import type { PeerInfo } from '../../../src/mesh/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { sampleLine } from '../../../src/work/results/sample-cells.ts'
import type { StageProgress } from '../../../src/work/types.ts'
import { madeUpRun } from '../../results/samples.ts'

const YAML = `
name: night
target: null://bench/
stages:
  - { name: fill, type: execute, duration: 5s, workload: [{ op: put, path: a/, size: 4KiB }] }
  - { name: read, type: execute, duration: 8h, workload: [{ op: put, path: a/, size: 4KiB }] }
`

export interface FeedOptions {
  readonly store?: CounterStore
  readonly isAttached?: boolean
  readonly mesh?: AskedMesh
}

export interface MadeUpFeed {
  readonly url: string
  readonly pages: CommandPages
  take(document: NodeDocument): void
  /** The decisions up to the start of the reads. */
  begin(): void
  /** `meanNs`: of all its operations so far. */
  report(name: string, progress: Pick<StageProgress, 'seconds' | 'ops'> & Partial<StageProgress>, meanNs?: number): void
  digest(digest: Partial<ReadinessDigest>): void
  /** The value of a sample with its labels; NaN if there is none. */
  scraped(sample: string): Promise<number>
}

/** Serves the pages of a command until the test ends. A defect in them fails the test. */
export async function openPages(
  names: readonly string[],
  options: FeedOptions = {},
): Promise<{ url: string; pages: CommandPages }> {
  const server = await startHttp({ host: '127.0.0.1', port: 0, tokenFile: null })
  const defects: unknown[] = []
  const pages = new CommandPages(server, {
    ...{ mesh: null, names, runId: 'night', version: '0.1.0', store: null, isAttached: false, ...options },
    onDefect: (error) => defects.push(error),
  })
  onTestFinished(async () => {
    pages.close()
    await server.close()
    if (defects.length > 0) throw defects[0]
  })

  return { url: server.url, pages }
}

export async function madeUpFeed(names: readonly string[], options: FeedOptions = {}): Promise<MadeUpFeed> {
  const [leader = ''] = names
  const fill = { name: 'fill', leader, term: 1, works: Object.fromEntries(names.map((name) => [name, { seconds: 5 }])) }
  const stages = [fill, { ...fill, name: 'read', works: {} }]
  const { start, decisions } = madeUpRun({ agents: names, stages, yaml: YAML })

  const { url, pages } = await openPages(names, options)
  const take = (document: NodeDocument): void => pages.take(document, { name: leader } as PeerInfo)
  return {
    url,
    pages,
    take,
    begin() {
      for (const decision of decisions.slice(0, 2)) take({ type: 'decision', decision, unilateral: false, waitedMs: 1 })
      pages.outline(start.plan, parsePlan(YAML, 'plan.yaml').outline)
    },
    report(name, { row, ...given }, meanNs = 1e6) {
      const { ops } = given
      const figures = { bytes: 4096 * ops, errors: 0, opsPerSecond: 0, bytesPerSecond: 0, p99Ns: 0, done: null }
      const latencies = [{ op: 'get', totalNs: ops * meanNs, first: 20, counts: [ops] }]
      const progress = { ...figures, ...given }
      take({
        type: 'progress',
        peer: `peer-${name}`,
        sequence: 2,
        progress,
        latencies,
        ...(row && { row: sampleLine(row, ',') }),
      })
    },
    digest(digest) {
      const none = { ready: [], failed: [], waiting: [], dead: [] }
      take({ type: 'digest', digest: { plan: start.plan, sequence: 2, digestSequence: 1, ...none, ...digest } })
    },
    async scraped(sample) {
      const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n')
      return Number(lines.find((line) => line.startsWith(`${sample} `))?.slice(sample.length))
    },
  }
}
