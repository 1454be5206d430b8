/** The chart of a sweep in a browser: what the reader can choose, and hostile labels. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { compareMany, type MeasuredRun, reportPage, writeComparison } from '../../src/report/mod.ts'
import { generatedRun, loggedRun, SWEEP } from '../report/compare/generated.ts'
import { stagedRun } from '../report/made-up-reports.ts'
import { expectFitAndAccessible, expectPictures, hasChromium, launch, openPage, SCREENS } from './browser.ts'

const HOSTILE = ['</script><script>alert(1)</script>', `"a" 'b' &amp;`, 'x'.repeat(200), 'שרת חדש \u202e1']

describe.skipIf(!hasChromium)('the chart of a sweep', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-charts-'))
  const file = path.join(folder, 'page.html')
  let browser: Browser

  beforeAll(async () => {
    browser = await launch()
  })

  afterAll(async () => {
    await browser?.close()
    rmSync(folder, { recursive: true })
  })

  const open = (): Promise<Page> => openPage(browser, pathToFileURL(file).href, { ...SCREENS[0], offline: true })

  async function compared(runs: readonly MeasuredRun[]): Promise<Page> {
    await writeComparison(file, compareMany(runs))
    return await open()
  }

  it('draws the figure and the axis that the reader chooses, and its table follows', async () => {
    const steps = [100, 200, 300, 400].map((perSecond) => ({ perSecond }))
    const workload = "workload: [{ op: read, path: 'd/*' }]"
    const run = stagedRun(`${workload}, steps: { concurrency: [1, 8], block_size: [4KiB, 64KiB] }`, steps)
    writeFileSync(file, reportPage({ ...run, summary: { ...run.summary, line: HOSTILE.join(' ') } }))
    const page = await open()
    const chart = page.locator('.curve-chart').first()
    const legend = (): Promise<string[]> => chart.locator('.legend > span').allTextContents()

    expect(await page.locator('.typed').textContent()).toBe(HOSTILE.join(' '))
    expect(await chart.locator('h3').textContent()).toBe('read: throughput by queue depth')
    expect(await legend()).toEqual(['4 KiB blocks', '64 KiB blocks'])

    await chart.getByText('Show as table').click()
    await chart.getByLabel('Show', { exact: true }).selectOption('IOPS')
    await chart.getByLabel('By', { exact: true }).selectOption('block size')
    expect(await legend()).toEqual(['depth 1', 'depth 8'])

    await chart.getByLabel('Queue depth', { exact: true }).selectOption('8')
    expect(await chart.locator('.load').textContent()).toContain('depth 8')
    expect(await chart.locator('tbody tr').allTextContents()).toEqual(['IOPS4 KiB200', 'IOPS64 KiB400'])

    await chart.getByLabel('By', { exact: true }).selectOption('reached rate')
    await chart.getByLabel('Show', { exact: true }).selectOption('p99.9 latency')
    expect(await chart.locator('h3').textContent()).toBe('read: p99.9 latency by reached rate')
    await page.close()
  })

  it('keeps labels as text, can be read by keyboard, and fits a phone', async () => {
    const page = await compared(HOSTILE.map((label, at) => generatedRun({ label, rate: 100 + 50 * at, plan: SWEEP })))
    const chart = page.locator('.curve-chart').first()
    expect(await chart.locator('.legend > span').allTextContents()).toEqual(HOSTILE)
    expect(await page.locator('main script').count()).toBe(0)

    await chart.locator('.frame').focus()
    for (const key of ['ArrowRight', 'ArrowRight']) await page.keyboard.press(key)
    expect(await chart.locator('.readout b').allTextContents()).toEqual(['queue depth: 8', '100', '150', '200', '250'])

    const [saved] = await Promise.all([page.waitForEvent('download'), chart.getByText('PNG').click()])
    expect(saved.suggestedFilename()).toMatch(/^read-iops-by-queue-depth-[\w-]+\.png$/)
    await expectFitAndAccessible(page, 'sweep', SCREENS[3])
    await page.close()
  })

  it('has the rate of each group over time, from the start of its load', async () => {
    const page = await compared([
      loggedRun([90, 90, 90], { label: 'old' }),
      loggedRun([100, 100, 20], { label: 'old' }),
      loggedRun([120, 120, 120, 120], { label: 'new' }),
    ])
    const chart = page.locator('.curve-chart', { hasText: 'IOPS over time' })
    expect(await chart.locator('.load').textContent()).toContain('the newest run of each group')

    await chart.getByText('Show as table').click()
    expect(await chart.locator('tbody td:last-child').allTextContents()).toEqual(
      '100 100 20 120 120 120 120'.split(' '),
    )
    await page.close()
  })

  it('is in a comparison that fits, is accessible, and saves all its charts', async () => {
    const label = '<img src=x>&\u0001'
    const runs = [100, 102, 98].flatMap((rate) => [
      generatedRun({ label: 'old', rate, plan: SWEEP }),
      generatedRun({ label, rate: 1.5 * rate, plan: SWEEP }),
    ])
    const page = await compared(runs)
    const first = page.locator('.bars').first()
    expect(await first.locator('.best').textContent()).toBe(`${label}150 ops/s+50 % better`)
    expect(await first.locator('.whisker').count()).toBe(2)
    expect(await page.locator('img').count()).toBe(0)
    for (const title of ['by queue depth', 'by percentile']) {
      expect(await page.locator('.chart', { hasText: title }).first().locator('path.line').count()).toBe(2)
    }

    await expectPictures(page)
    for (const screen of SCREENS) await expectFitAndAccessible(page, 'compare', screen)
    await page.close()
  })
})
