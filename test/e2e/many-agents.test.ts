/** The report, the live page and the terminal with generated results of 200 agents: five are slow, and twenty get lost. */

import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type AgentView, newPlanView, type PlanView } from '../../src/agent/control/progress.ts'
import { planNow } from '../../src/agent/live/live-report.ts'
import { LiveStage } from '../../src/agent/live/live-stage.ts'
import { renderBlock } from '../../src/cli/terminal/live-lines.ts'
import { plainChanges, plainStart, plainStatus } from '../../src/cli/terminal/plain-lines.ts'
import { type RunNow, renderPage, renderTable, reportOf, reportPage } from '../../src/report/mod.ts'
import { MachineHistory } from '../../src/results/machines/history.ts'
import type { ResultFolder } from '../../src/results/mod.ts'
import { resultOfLoads } from '../results/loads.ts'
import { ResultsSoFar } from '../results/outlined.ts'
import { madeUpRun, type StageSketch } from '../results/samples.ts'
import { expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'

const NAMES = Array.from({ length: 200 }, (_, at) => `host-${at + 1}`)
/** The slowest first. */
const SLOW = ['host-187', 'host-42', 'host-133', 'host-9', 'host-200']
const LOST = NAMES.slice(60, 80)
const STAGES = 10
const LOST_IN = 6

/** No two results are equal, so they can't be packed better than real ones. */
function speedOf(name: string, sequence: number): number {
  return SLOW.includes(name)
    ? 0.3 + 0.1 * SLOW.indexOf(name)
    : 1 + 0.05 * Math.sin(NAMES.indexOf(name) * 2.1 + sequence)
}

function stageOf(sequence: number): StageSketch {
  const works = NAMES.filter((name) => sequence < LOST_IN || !LOST.includes(name)).map((name) => {
    const speed = speedOf(name, sequence)
    const load = { op: 'get', perSecond: 17_000 * speed, medianUs: 820 / speed, bytes: 65_536 } as const
    return [name, { seconds: 60, result: resultOfLoads(60, [load]) }] as const
  })
  const excluded = sequence === LOST_IN ? LOST.map((name) => ({ name, reason: 'dead' as const })) : []
  return { name: `read-${sequence}`, leader: 'host-1', term: 1, works: Object.fromEntries(works), excluded }
}

function viewOf(lost: readonly string[]): PlanView {
  const agents = NAMES.map((name): AgentView => {
    const opsPerSecond = 17_000 * speedOf(name, 0)
    const rates = { opsPerSecond, bytesPerSecond: opsPerSecond * 65_536, p99Ns: 3e6 }
    const progress = { seconds: 30, ops: 30 * opsPerSecond, bytes: 1e9, errors: 0, done: 0.5, ...rates }
    return { peer: name, name, state: lost.includes(name) ? 'dead' : 'working', progress }
  })
  const empty = newPlanView('many', [{ name: 'read', type: 'execute', expectedSeconds: 60 }], 0)
  return { ...empty, plan: 1, sequence: 1, leader: 'host-1', agents }
}

let folder: ResultFolder

beforeAll(() => {
  const stages = Array.from({ length: STAGES }, (_, at) => stageOf(at + 1))
  const { start, decisions } = madeUpRun({ agents: NAMES, stages })
  const results = new ResultsSoFar('many', start)
  for (const decision of decisions) results.add(decision, false, 1)
  folder = results.folder({ status: 'completed', ending: null, unilateral: false }, [])
}, 300_000)

describe('the terminal', () => {
  it('shows progress in a few lines, with the slowest agents', () => {
    const lines = renderBlock(viewOf(LOST), { width: 80, color: false, now: 30_000 })
    expect(lines).toHaveLength(6)
    expect(lines).toContain('  slow 5: host-187 (-70%), host-42 (-60%), host-133 (-50%) and 2 more')
  })

  it('writes short lines to a log', () => {
    const [before, after] = [viewOf([]), viewOf(LOST)]
    expect(plainStart({ ...before, sequence: 0 }, before).join()).toMatch(/host-8 and 192 more$/)
    expect(plainChanges(before, after)).toEqual([`20 agents were lost: ${LOST.slice(0, 8).join(', ')} and 12 more`])
    expect(plainStatus(after, 30_000)).toContain('slow: host-187 (-70%)')
  })

  it('needs about five lines for each stage, and ends with the slow agents', () => {
    const text = renderTable(folder.summary)
    // The events take at most six more.
    expect(text.split('\n').length).toBeLessThan(5 * STAGES + 2 + 6)
    expect(text.split('\n').slice(-13).join('\n')).toContain(
      `slower than the median agent; the worst first: ${SLOW.join(', ')}`,
    )
    expect(text).toContain("host-68 and 12 more were lost. Results don't include them")
  })
})

describe.skipIf(!hasChromium)('in a browser', { timeout: 300_000 }, () => {
  let browser: Browser

  beforeAll(async () => {
    browser = await launch()
  })

  afterAll(() => browser?.close())

  /** Requests never leave the browser. */
  async function open(html: string, events = ''): Promise<Page> {
    const page = await openPage(browser, 'about:blank', SCREENS[0])
    page.setDefaultTimeout(120_000)
    await page.route('**/*', (route) => route.abort())
    await page.route('**/page', (route) => route.fulfill({ contentType: 'text/html', body: html }))
    await page.route('**/events', (route) => route.fulfill({ contentType: 'text/event-stream', body: events }), {
      times: 1,
    })
    await page.goto('http://paceline.invalid/page')
    return page
  }

  it('the report is below 10 MB, and shows slow hosts first', async () => {
    const html = reportPage(folder)
    expect(Buffer.byteLength(html)).toBeLessThan(10e6)
    const page = await open(html)
    const hosts = page.locator('.hosts').first()
    await hosts.waitFor()
    expect(await hosts.locator('.slow .name').allTextContents()).toEqual(SLOW)
    expect(await page.locator('.lane .name').allTextContents()).toEqual(expect.arrayContaining(SLOW))
    expect(await page.locator('.gone li').count()).toBe(1)
    // Several tables have a row for each stage. One row for each host would add thousands of pixels.
    expect(await page.evaluate('document.documentElement.scrollHeight')).toBeLessThan(8000)
    await expectFitAndAccessible(page, 'report-200-hosts', SCREENS[0])
    await page.close()
  })

  it('the live page counts the agents, and shows slow and lost ones first', async () => {
    const report = { ...reportOf(folder, { madeBy: '0.1.0' }), status: 'running', verdict: 'running' }
    const stages = Array(STAGES + 1).fill(viewOf(LOST).stages[0])
    const view = { ...viewOf(LOST), stages, sequence: STAGES + 1 }
    const now: RunNow = {
      ...{ run: 'many', node: 'host-2', version: '0.1.0', leader: 'host-1', term: 1 },
      peers: NAMES.map((name) => ({ name, runtime: 'node 26', version: '0.1.0', connected: !LOST.includes(name) })),
      plan: planNow(
        {
          view,
          changedAt: new Map(),
          stage: new LiveStage(view.sequence, NAMES),
          summary: () => folder.summary,
          machines: new MachineHistory(),
        },
        report,
        30_000,
        { name: 'host-2', newsSince: Number.NEGATIVE_INFINITY },
      ),
    }
    const events = Object.entries({ report, now }).map(
      ([kind, data]) => `event: ${kind}\ndata: ${JSON.stringify(data)}\n\n`,
    )
    const html = renderPage({ title: 'many', main: 'live', styles: ['live'], data: null, text: '', connect: "'self'" })
    const page = await open(html, events.join(''))
    await page.locator('.agent-counts', { hasText: /20 lost.*5 slow.*175 running/ }).waitFor()
    expect(await page.locator('.troubled .name').allTextContents()).toEqual([...LOST.slice(0, 5), ...SLOW.slice(0, 4)])
    expect(await page.locator('.troubled .is-slow .state').first().textContent()).toMatch(/slow, -70\s%/)
    expect(await page.locator('.figures.now').textContent()).toContain('101M in this stage')
    await expectFitAndAccessible(page, 'live-200-hosts', SCREENS[3])
    await page.getByText('All agents with their figures').click()
    expect([await page.locator('.agent-now').count(), await page.locator('.host-grid .cell').count()]).toEqual([
      200, 200,
    ])
    await page.close()
  })
})
