/** The pages of a slow load show no percentile of too few operations, and still show its latency. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { reportPage } from '../../src/report/mod.ts'
import { madeUpFeed } from '../agent/live/made-up-feed.ts'
import { stagedRun } from '../report/made-up-reports.ts'
import { sampleOf } from '../results/operations.ts'
import { hasChromium, launch, openPage, SCREENS } from './browser.ts'

const WHY = '(percentiles of too few operations are left out)'

describe.skipIf(!hasChromium)('a slow load', { timeout: 120_000 }, () => {
  let browser: Browser

  beforeAll(async () => {
    browser = await launch()
  })
  afterAll(() => browser?.close())

  async function open(url: string) {
    const page = await openPage(browser, url, SCREENS[0])
    onTestFinished(() => page.close())
    return page
  }

  async function reportAt(perSecond: number, keys = 'duration: 10s') {
    const folder = await mkdtemp(path.join(tmpdir(), 'paceline-few-'))
    onTestFinished(() => rm(folder, { recursive: true, force: true }))
    const file = path.join(folder, 'report.html')
    const latencies = Array.from({ length: perSecond }, (_, at) => (at % 10 === 0 ? 3e7 : 9e6))
    const perf = Array.from({ length: 10 }, (_, at) => sampleOf(at + 1, latencies))
    await writeFile(file, reportPage(stagedRun(keys, [{ perSecond, medianUs: 9000, result: { perf } }])))
    return await open(pathToFileURL(file).href)
  }

  it.each([
    [20, `Latency ${WHY}`, 'max latency, by agent', /^\W*$/],
    [200, 'Latency', 'p99 latency, by agent', /ms$/],
  ])('of %i ops/s has "%s" and "%s" in its report', async (perSecond, first, overTime, p99) => {
    const page = await reportAt(perSecond)
    expect(await page.locator('.run-charts h3').last().textContent()).toBe(first)
    expect(await page.locator('#over-time h3').allTextContents()).toContain(overTime)

    await page.locator('#over-time summary', { hasText: 'Show as table' }).click()
    const cells = page.locator('#over-time table', { hasText: 'Highest p99' }).locator('tbody tr > *')
    expect(await cells.nth(-3).textContent()).toMatch(/ms$/)
    expect(await cells.nth(-2).textContent()).toMatch(p99)
  })

  it('has its maximum in the chart of a broken limit', async () => {
    const page = await reportAt(20, 'expect: { p99_below: 1ms }')
    expect(await page.locator('#charts h3').first().textContent()).toBe(`read: p99 latency, all agents ${WHY}`)
    expect(await page.locator('#charts .legend').first().textContent()).toContain('max')
  })

  it('has only its median on the live page', async () => {
    const feed = await madeUpFeed(['h1', 'h2'])
    let seconds = 0
    const report = (): void => {
      const row = { ...sampleOf(0, Array(20).fill(8e5)), from: seconds, second: ++seconds }
      for (const name of ['h1', 'h2'])
        feed.report(name, { seconds, ops: 20 * seconds, opsPerSecond: 20, p99Ns: 8e5, row })
    }
    feed.begin()
    while (seconds < 5) report()
    const timer = setInterval(report, 1000)
    onTestFinished(() => clearInterval(timer))

    const page = await open(feed.url)
    await page.locator('.figures.now', { hasText: /p99–p50 \d+ µs/ }).waitFor()
    await page
      .locator('.agent-now', { hasText: /20(\.0)? ops\/s$/ })
      .first()
      .waitFor()
    expect(await page.locator('.run-charts h3').last().textContent()).toBe(`Latency ${WHY}`)
  })
})
