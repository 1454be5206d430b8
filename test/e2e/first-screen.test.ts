/** The first screen of the live page says how fast the run is, since when, for how long, and which host is in trouble. */

import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { PerfSample } from '../../src/work/results/rows.ts'
import { type MadeUpFeed, madeUpFeed } from '../agent/live/made-up-feed.ts'
import { sampleOf } from '../results/operations.ts'
import { expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'

const MARKUP = '<img src=x>&amp;'
const RATE = 2000
const PAST_SECONDS = 30
/** A small laptop. */
const SCREEN = { width: 1280, height: 720 }

interface Troubles {
  readonly slow: string
  readonly lost: readonly string[]
  readonly silent?: string
}

const rows = new Map<string, PerfSample>()

/** A second with a median of 0.8 ms and a p99 of 3 ms. */
function rowOf(ops: number, maxNs: number): PerfSample {
  const latencies = (): number[] =>
    Array.from({ length: ops }, (_, at): number => (at % 3 === 0 ? 3e6 : 8e5)).with(0, maxNs)
  return rows.getOrInsertComputed(`${ops} ${maxNs}`, () => sampleOf(0, latencies()))
}

/** Reports every second, after some seconds at once. One second has a stall. */
function keepReporting(feed: MadeUpFeed, names: readonly string[], { slow, lost, silent }: Troubles): void {
  let seconds = 0
  const report = (): void => {
    seconds += 1
    for (const name of names.filter((one) => one !== silent && !lost.includes(one))) {
      const rate = name === slow ? 0.4 * RATE : RATE
      const row = { ...rowOf(rate, seconds === 20 ? 5e8 : 9e6), from: seconds - 1, second: seconds }
      feed.report(name, {
        seconds,
        ops: seconds * rate,
        opsPerSecond: rate,
        bytesPerSecond: 4096 * rate,
        p99Ns: 3e6,
        row,
      })
    }
  }

  feed.begin()
  const silences = silent === undefined ? [] : [{ peer: `peer-${silent}`, forMs: 12_000 }]
  feed.digest({ dead: lost.map((name) => `peer-${name}`), silent: silences })
  while (seconds < PAST_SECONDS) report()
  const timer = setInterval(report, 1000)
  onTestFinished(() => clearInterval(timer))
}

async function expectOnFirstScreen(page: Page, selectors: readonly string[]): Promise<void> {
  for (const selector of selectors) {
    const box = await page.locator(selector).last().boundingBox()
    expect(box && box.y + box.height, selector).toBeLessThanOrEqual(SCREEN.height)
  }
}

describe.skipIf(!hasChromium)('the first screen', { timeout: 300_000 }, () => {
  let browser: Browser

  beforeAll(async () => {
    browser = await launch()
  })
  afterAll(() => browser?.close())

  async function open(names: readonly string[], troubles: Troubles, iops: string): Promise<Page> {
    const feed = await madeUpFeed(names)
    keepReporting(feed, names, troubles)
    const page = await openPage(browser, feed.url, SCREENS[0])
    onTestFinished(() => page.close())
    page.setDefaultTimeout(120_000)
    await page.setViewportSize(SCREEN)

    await page.locator('.figures.now', { hasText: `IOPS${iops}` }).waitFor()
    const figures = await page.locator('.figures.now').textContent()
    expect(figures).toMatch(/Elapsed\d.*since .*\d\d:\d\d \S+Remaining(7h 5\dm|8h 00m)until .*\d\d:\d\d \S+$/)
    expect(figures).toMatch(/p99[23]\.\d\d msp50 8\d\d µs/)
    expect(await page.locator('main > *').first().getAttribute('id')).toBe('now')
    expect(await page.locator('.run-charts h3').allTextContents()).toEqual(['IOPS', 'Latency'])
    expect(await page.locator('img').count()).toBe(0)
    return page
  }

  it('of 3 agents has a card for each', async () => {
    const page = await open(['h1', MARKUP, 'h3'], { slow: MARKUP, lost: ['h3'] }, '2,800')

    expect(await page.locator('.agent-now.is-slow .name').allTextContents()).toEqual([MARKUP])
    expect(await page.locator('.agent-now.is-dead .name').allTextContents()).toEqual(['h3'])
    await expectOnFirstScreen(page, ['.figures.now', '.run-charts canvas', '.agent-now'])
    for (const screen of SCREENS) await expectFitAndAccessible(page, 'first-screen-3', screen)
  })

  it("gives the end by the plan's clock if the browser's is hours off", async () => {
    const page = await open(['h1', 'h2', 'h3'], { slow: 'h2', lost: ['h3'] }, '2,800')
    const figures = (): Promise<string> => page.locator('.figures.now').innerText()

    await page.clock.setSystemTime(Date.now() + 3 * 3_600_000)
    const before = await figures()
    await expect.poll(figures, { timeout: 60_000 }).not.toBe(before)

    const [since = 0, until = 0] = [...(await figures()).matchAll(/(\d\d):(\d\d) UTC/g)].map(
      ([, hours, minutes]) => 60 * Number(hours) + Number(minutes),
    )
    expect(((until - since + 24 * 60) % (24 * 60)) / 60).toBeCloseTo(8, 0)
  })

  it('of 1,000 agents has a cell for each, and names a slow and a silent one beside a lost rack', async () => {
    const names = Array.from({ length: 1000 }, (_, at) => (at === 731 ? MARKUP : `node${at + 1}`))
    const page = await open(names, { slow: MARKUP, lost: names.slice(400, 420), silent: 'node88' }, '1,960,000')

    expect(await page.locator('.host-grid .cell').count()).toBe(1000)
    expect(await page.locator('.agent-counts').textContent()).toBe('✕20 lost?1 silent▼1 slow978 running')
    expect(await page.locator('.host-grid .is-slow').getAttribute('title')).toBe(MARKUP)
    expect((await page.locator('.troubled li').allTextContents()).slice(-2)).toEqual([
      '?node88silent for 12 s',
      expect.stringMatching(/^▼<img src=x>&amp;slow, -60\s%$/),
    ])
    await expectOnFirstScreen(page, ['.figures.now', '.run-charts canvas', '.host-grid .cell', '.troubled li'])

    await page.locator('.host-grid .cell').nth(4).click()
    await page.locator('.agent-now', { hasText: /node5.*2,000 ops\/s/ }).waitFor()
    await expectFitAndAccessible(page, 'first-screen-1000', SCREENS[1])
  })
})
