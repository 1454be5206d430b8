/** Work that missed an abort is added from the agents' folders, and an end that nobody has confirmed stays unknown. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Decision, Policy, StageReport, Unreported } from '../../../../src/barrier/mod.ts'
import { parsePlan } from '../../../../src/plan/mod.ts'
import {
  Journal,
  LateWork,
  openResults,
  type RunSummary,
  readSummary,
  rebuildResults,
  rebuildWithLateFacts,
  reportsToJoin,
} from '../../../../src/results/mod.ts'
import { madeUpRun, type StageSketch, type Work } from '../../samples.ts'

const ABORTED = { status: 'aborted', ending: { code: 'other', text: 'enough' }, unilateral: false } as const
const gets = (count: number, seconds: number): Work => ({ seconds, latenciesNs: new Array(count).fill(1000) })
const stopped = (count: number): Work => ({ ...gets(count, 4), stopped: true })

function runWith(stage: Partial<StageSketch>) {
  const works = { a: stopped(100), b: stopped(100) }
  const read = { name: 'read', leader: 'a', term: 1, policy: 'all_or_nothing', aborted: 'enough', works } as const
  return madeUpRun({ agents: ['a', 'b', 'c'], stages: [{ ...read, ...stage }] })
}

/** The final report of c, with 70 gets. */
function finalOfC(): StageReport {
  const [, abort] = runWith({ works: { c: stopped(70) } }).decisions
  return (abort?.kind === 'abort' && abort.reports[0]) as StageReport
}

/** A run of 60 s whose abort has only an edition of c, with 20 gets. */
function missedAbort(policy: Policy = 'all_or_nothing', ofC: Partial<Unreported> = {}, more: object = {}) {
  const { start, decisions } = runWith({ policy, lost: [['c', gets(20, 1)]] })
  const unreported = [{ peer: 'peer-c', name: 'c', state: 'unknown', ...ofC }]
  const abort = { ...decisions[1], unreported, ...more } as Decision

  const stages = [
    {
      name: 'read',
      type: 'execute',
      duration: '60s',
      barrier: { type: policy },
      workload: [{ op: 'put', path: 'a/', size: 1 }],
    },
  ]
  const { outline } = parsePlan(JSON.stringify({ target: 'null://x/', stages }))
  const out = mkdtempSync(path.join(tmpdir(), 'paceline-join-'))
  onTestFinished(() => rmSync(out, { recursive: true, force: true }))
  const init = { out, runId: 'made-up', start, outline }

  return {
    startAt: start.startAt,
    /** The command's folder. `heard`: reports that it has got beside the decisions. */
    async ofCommand(heard: readonly StageReport[] = [], isDecided = true): Promise<string> {
      const results = await openResults(init)
      for (const decision of isDecided ? [start, abort] : [start]) {
        await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
      }
      for (const report of heard) results.addUndelivered(report)
      await results.finish({ ...ABORTED, unilateral: !isDecided })
      return results.dir
    },
    /** The folder of c, which has stopped alone. */
    async ofC(): Promise<string> {
      const journal = await Journal.open(init)
      await journal.record(start, false)
      await journal.end({ ...ABORTED, unilateral: true }, [finalOfC()], 'c')
      return journal.folder.dir
    },
  }
}

function workIn({ stages: [stage] }: RunSummary): { gets: number | undefined; added: string[] } {
  const added = stage?.causes.flatMap(({ code, agents }) => (code === 'WORK_ADDED' ? agents : [])) ?? []
  return { gets: stage?.ops[0]?.count, added }
}

async function join(dir: string, other: string): Promise<RunSummary> {
  return await rebuildResults(dir, undefined, undefined, undefined, await reportsToJoin(dir, [other]))
}

describe('the work of an agent that has missed an abort', () => {
  it('replaces its edition when its folder is joined, and counts once however often that happens', async () => {
    const run = missedAbort()
    const [dir, ofC] = [await run.ofCommand(), await run.ofC()]
    expect(workIn(await readSummary(dir))).toEqual({ gets: 220, added: [] })

    const joined = await join(dir, ofC)
    expect(workIn(joined)).toEqual({ gets: 270, added: ['c'] })
    expect(await join(dir, ofC)).toEqual(joined)

    rmSync(path.join(dir, 'summary.json'))
    expect(await rebuildResults(dir)).toEqual(joined)
  })

  it.each([
    ['only its folder has it', []],
    ['the command has heard it too', [finalOfC()]],
  ])('is copied once by a launcher if %s', async (_, heard) => {
    const run = missedAbort()
    const [dir, ofC] = [await run.ofCommand(heard), await run.ofC()]
    expect(workIn(await readSummary(dir)).gets).toBe(220)

    expect(await (await LateWork.of(dir)).copyFrom(ofC, 'c')).toBe(true)
    expect(workIn(await rebuildResults(dir))).toEqual({ gets: 270, added: ['c'] })
    expect(await (await LateWork.of(dir)).copyFrom(ofC, 'c')).toBe(false)
  })

  it('adds nothing from a folder that has the same decision', async () => {
    const run = missedAbort()
    expect(workIn(await join(await run.ofCommand(), await run.ofCommand()))).toEqual({ gets: 220, added: [] })
  })
})

describe('an agent that has not confirmed an abort', () => {
  it("may work until its stage's duration ends, or until its own report shows its end", async () => {
    const run = missedAbort()
    const dir = await run.ofCommand()
    expect((await readSummary(dir)).mayStillWork).toEqual([{ agent: 'c', until: run.startAt + 60_000 }])
    expect((await join(dir, await run.ofC())).mayStillWork).toEqual([])
  })

  it.each([
    ['until its lease ends', 'majority', { forMs: 9000 }, [{ agent: 'c', until: 5e12 + 9000 }]],
    ['without a limit under best_effort', 'best_effort', {}, [{ agent: 'c', until: null }]],
    ['no more if its process has ended', 'best_effort', { state: 'stopped' }, []],
    ['no more if its load was due to end before the abort', 'all_or_nothing', {}, []],
  ] as const)('may work %s', async (_, policy, ofC, expected) => {
    const dir = await missedAbort(policy, ofC, { at: 5e12 }).ofCommand()
    expect((await readSummary(dir)).mayStillWork).toEqual(expected)

    rmSync(path.join(dir, 'summary.json'))
    expect((await rebuildResults(dir)).mayStillWork).toEqual(expected)
  })

  it('is any member but those that have stopped, if there is no decision', async () => {
    const dir = await missedAbort('majority').ofCommand([finalOfC()], false)
    expect((await readSummary(dir)).mayStillWork).toEqual([
      { agent: 'a', until: null },
      { agent: 'b', until: null },
    ])
  })

  it('stays off the list once a launcher has stopped it, also when the results are made again', async () => {
    const dir = await missedAbort().ofCommand()
    expect((await rebuildWithLateFacts(dir, { stopped: ['c'], left: [], disagreement: null })).mayStillWork).toEqual([])

    rmSync(path.join(dir, 'perf_log.tsv'))
    expect((await rebuildResults(dir)).mayStillWork).toEqual([])
  })
})
