/** report.html and the live page of a made-up day with planted faults, in a browser: the first screen, the events and the zoom. */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { writeReport } from '../../src/report/mod.ts'
import { attachTo } from '../agent/live/attached.ts'
import { History, type Plant } from '../results/histories.ts'
import { STARTED_AT } from '../results/samples.ts'
import { expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'

const HOUR = 3600
const SCREEN = { width: 1280, height: 800 }
const PLANTS: Plant[] = [
  { kind: 'stall', from: 2 * HOUR, until: 2 * HOUR + 40 },
  { kind: 'errors', from: 5 * HOUR, until: 5 * HOUR + 20, share: 0.3 },
  { kind: 'dip', from: 9 * HOUR, until: 10 * HOUR, share: 0.4 },
  { kind: 'latency', from: 17 * HOUR, until: 25 * HOUR, factor: 3 },
  // One slow agent must not set the median of all.
  { kind: 'latency', from: 0, until: 25 * HOUR, factor: 4, agents: [2] },
]
const DAY = new History({ seed: 1, agents: 3, seconds: 24 * HOUR, intervalSeconds: 64, plants: PLANTS })

async function expectOnFirstScreen(page: Page, selectors: readonly string[]): Promise<void> {
  for (const selector of selectors) {
    const box = await page.locator(selector).last().boundingBox()
    expect(box && box.y + box.height, selector).toBeLessThanOrEqual(SCREEN.height)
  }
}

/** Returns the zoomed time in seconds of the stage, from the command that the page offers. */
async function zoomedSeconds(page: Page): Promise<number[]> {
  const command = (await page.locator('#zoom code').textContent()) ?? ''
  const [, ...ends] = /^paceline report \. --window ([\dT:-]+)\.\.([\dT:-]+)$/.exec(command) ?? []
  return ends.map((end) => (Date.parse(`${end}Z`) - STARTED_AT) / 1000)
}

/** Compares the row of the zoom's bar with the operations of its time. */
async function expectTrueFigures(page: Page, history: History, row = 0, load?: string): Promise<void> {
  const [from = 0, to = 0] = await zoomedSeconds(page)
  const truth = history.truth(from, to, load === undefined ? {} : { load })
  const cells = await page.locator('#zoom tbody tr').nth(row).locator('td').allTextContents()
  const [, rate, , errors, p50, p99] = cells.map((text) => Number.parseFloat(text.replaceAll(',', '')))

  const shown = [rate, p50, p99].map((value = 0) => value)
  const wanted = [truth.ops / (to - from), truth.percentileNs(50) / 1e6, truth.percentileNs(99) / 1e6]
  for (const [at, value] of shown.entries())
    expect(Math.abs(value / (wanted[at] ?? 0) - 1), cells.join()).toBeLessThan(0.05)
  expect(errors).toBe(truth.errors)
}

async function dragAcross(page: Page, chart: string, from: number, to: number): Promise<void> {
  const plot = page.locator(`[aria-label="${chart}"] .u-over`)
  await plot.scrollIntoViewIfNeeded()
  const { x = 0, y = 0, width = 0 } = (await plot.boundingBox()) ?? {}
  await page.mouse.move(x + from * width, y + 20)
  await page.mouse.down()
  await page.mouse.move(x + to * width, y + 20, { steps: 3 })
  await page.mouse.up()
  await page.locator('#zoom').waitFor()
}

/** Returns what the cursor reads at the first point of a chart. */
async function firstReading(page: Page, chart: string): Promise<string> {
  const frame = page.locator(`.frame[aria-label="${chart}"]`)
  await frame.press('Home')
  return await frame.locator('.readout').innerText()
}

describe.skipIf(!hasChromium)('a long run', { timeout: 120_000 }, () => {
  let out: string
  let browser: Browser
  let dayUrl: string

  const reportOf = async (history: History): Promise<string> => {
    const dir = await history.writeFolder(await mkdtemp(path.join(out, 'run-')))
    await writeReport(dir)
    return `file://${dir}/report.html`
  }
  const open = async (url: string): Promise<Page> => {
    const page = await openPage(browser, url, SCREENS[0])
    onTestFinished(() => page.close())
    await page.setViewportSize(SCREEN)
    return page
  }

  beforeAll(async () => {
    out = await mkdtemp(path.join(tmpdir(), 'paceline-long-run-'))
    browser = await launch()
    dayUrl = await reportOf(DAY)
  }, 120_000)

  afterAll(async () => {
    await browser?.close()
    await rm(out, { recursive: true, force: true })
  })

  it('has its figures, its trend, its reasons, its charts and its events on the first screen, in this order', async () => {
    const page = await open(dayUrl)
    const parts = ['.headline', '.said li', '.checks li', '.run-charts canvas', '#events tbody tr']
    await expectOnFirstScreen(page, parts)
    const tops = await Promise.all(parts.map(async (part) => (await page.locator(part).first().boundingBox())?.y ?? 0))
    expect(tops).toEqual(tops.toSorted((a, b) => a - b))

    expect(await page.locator('.said').textContent()).toMatch(/p50 rose from/)
    expect(await page.locator('#events tbody button').allTextContents()).toEqual([
      expect.stringMatching(/10:00:0\d/),
      expect.stringMatching(/13:00:0\d/),
      expect.stringMatching(/1[67]:\d\d:\d\d/),
    ])
  })

  it('zooms all charts to a dragged time, and shows the true figures of that time', async () => {
    const page = await open(dayUrl)
    await dragAcross(page, 'Rate of the run', 15 / 24, 20 / 24)

    const [from = 0, to = 0] = await zoomedSeconds(page)
    expect([from / HOUR, to / HOUR]).toEqual([expect.closeTo(15, 0), expect.closeTo(20, 0)])
    await expectTrueFigures(page, DAY)

    const start = (await page.locator('#zoom h2').textContent())?.slice(0, 19) ?? ''
    for (const chart of [
      'Latency of the run',
      'Throughput over time',
      'Latency percentiles over time',
      'Latency heat map',
    ])
      expect(await firstReading(page, chart), chart).toContain(`${start} UTC`)
    for (const screen of [SCREENS[0], SCREENS[3]]) await expectFitAndAccessible(page, 'long-run-zoomed', screen)

    await page.getByRole('button', { name: 'Show the whole run' }).click()
    expect(await page.locator('#zoom').count()).toBe(0)
    expect(await firstReading(page, 'Rate of the run')).toContain('2027-01-15 08:00:0')
  })

  it('draws the median of all operations, and not that of the slowest agent', async () => {
    const page = await open(dayUrl)
    const [, p50Ms] = /p50\s+([\d.]+) ms/.exec(await firstReading(page, 'Latency of the run')) ?? []
    expect(Math.abs((1e6 * Number(p50Ms)) / DAY.truth(0, 128).percentileNs(50) - 1)).toBeLessThan(0.1)
  })

  it('zooms to an event, further in, and out again, by keyboard alone', async () => {
    const page = await open(dayUrl)
    await page.locator('#events tbody button').nth(1).press('Enter')
    const [from = 0, to = 0] = await zoomedSeconds(page)
    expect([from < 5 * HOUR, to > 5 * HOUR + 20, to - from < HOUR / 2]).toEqual([true, true, true])
    await expectTrueFigures(page, DAY)

    const chart = page.locator('.frame[aria-label="Rate of the run"]')
    await chart.press('+')
    const [innerFrom = 0, innerTo = 0] = await zoomedSeconds(page)
    expect(innerTo - innerFrom).toBeLessThan(to - from)

    await chart.press('Escape')
    expect(await page.locator('#zoom').count()).toBe(0)
  })

  it('has a line and zoomed figures for each of several loads', async () => {
    const loads = [
      { name: 'reader', latencyMs: 2, opsPerSecond: 300 },
      { name: '<b>writer</b>', latencyMs: 40, opsPerSecond: 50 },
    ]
    const history = new History({ seed: 2, agents: 2, seconds: 600, loads })
    const page = await open(await reportOf(history))
    expect(await page.locator('.run-charts .legend button').allTextContents()).toEqual(
      Array(2).fill(['reader', '<b>writer</b>']).flat(),
    )

    await dragAcross(page, 'Latency of the run', 0.2, 0.7)
    expect(await page.locator('#zoom tbody tr').count()).toBe(3)
    await expectTrueFigures(page, history)
    await expectTrueFigures(page, history, 1, 'reader')
    await expectTrueFigures(page, history, 2, '<b>writer</b>')
  })

  it('has its past on the first screen of the live page after an attach, and zooms there too', async () => {
    const page = await open((await attachTo(DAY)).url)
    await page.locator('.trends li', { hasText: /p50 rose from/ }).waitFor()
    expect(await page.locator('#events tbody tr').count()).toBe(3)
    await expectOnFirstScreen(page, [
      '.figures.now',
      '.trends li',
      '.run-charts canvas',
      '.agent-now',
      '#events tbody tr',
    ])

    await page.locator('#events tbody tr').nth(2).click()
    await expectTrueFigures(page, DAY)
    await expectFitAndAccessible(page, 'long-run-live', SCREENS[2])
  })
})
