/** The charts over time of a long stage, in a browser. */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { writeReport } from '../../src/report/mod.ts'
import { folderOf } from '../results/long-stage.ts'
import { expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'

const ROWS = 3000
const STALLED_ROWS = [300, 1200, 1500]

describe.skipIf(!hasChromium)(
  'a stage of 50 minutes with three stalls and a fall of its rate',
  { timeout: 120_000 },
  () => {
    let out: string
    let browser: Browser
    let page: Page

    beforeAll(async () => {
      out = await mkdtemp(path.join(tmpdir(), 'paceline-heat-map-'))
      const stalls = STALLED_ROWS.map((row, agent) => ({ agent, row }))
      const { dir } = await folderOf(out, { agents: 3, rows: ROWS, intervalSeconds: 1, stalls, slowFrom: 1800 })
      await writeReport(dir)
      browser = await launch()
      page = await openPage(browser, `file://${dir}/report.html`, SCREENS[0])
    }, 120_000)

    afterAll(async () => {
      await browser?.close()
      await rm(out, { recursive: true, force: true })
    })

    const heatMap = () => page.locator('.chart', { hasText: 'Latency heat map' })

    it('each chart names its load, and marks the change that the run has reported', async () => {
      const charts = await page.locator('#over-time .chart').allInnerTexts()
      expect(charts).toHaveLength(4)
      for (const text of charts) {
        expect(text).toContain('4 KiB gets at depth 4 from 3 agents')
        expect(text).toMatch(/the rate fell from 600 to 150 ops\/s at \d\d:\d\d UTC/)
      }
    })

    it('each stall is a visible cell at its time, although it is one operation in a million', async () => {
      await heatMap().evaluate((element) => element.setAttribute('id', 'heat-map'))
      // Shares of the width at which the upper fifth of the plot has the colour of one operation.
      const found: number[] = await page.evaluate(`(() => {
      const canvas = document.querySelector('#heat-map canvas')
      const [all, plot] = [canvas, document.querySelector('#heat-map .u-over')].map((one) => one.getBoundingClientRect())
      const { data, width } = canvas.getContext('2d').getImageData(plot.x - all.x, plot.y - all.y, plot.width, plot.height / 5)
      const xs = new Set()
      for (let at = 0; at < data.length; at += 4) if (data.slice(at, at + 4).join() === '247,178,103,255') xs.add((at / 4) % width)
      return [...xs].filter((x) => !xs.has(x - 1) && xs.has(x + 2)).map((x) => x / width)
    })()`)
      expect(found).toEqual(STALLED_ROWS.map((row) => expect.closeTo(row / ROWS, 2)))
    })

    it('the cursor reads the counts of a column', async () => {
      await heatMap().locator('.frame').press('ArrowRight')
      expect(await heatMap().locator('.readout').innerText()).toMatch(
        /highest latency .* ms[\s\S]* ms to .* ms \d+[\s\S]*of 2,400 operations/,
      )
    })

    it.each([SCREENS[0], SCREENS[3]])('fits a screen of $width pixels', async (screen) => {
      await expectFitAndAccessible(page, 'heat-map', screen)
    })
  },
)
