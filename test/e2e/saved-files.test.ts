/** What a reader takes from a page: pictures, CSV files, and the links of a comparison. */

import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { reportPage, writeReport } from '../../src/report/mod.ts'
import type { ResultFolder } from '../../src/results/mod.ts'
import { cleanRun, stagedRun, troubledRun } from '../report/made-up-reports.ts'
import { History } from '../results/histories.ts'
import { hasChromium, launch, openPage, SCREENS } from './browser.ts'
import { Cluster } from './cluster.ts'

const WITH_UNIT = /\d\s(µs|ms|s|%|x|[KMGT]?i?B(\/s)?)$/

async function savedBy(button: Locator): Promise<Buffer> {
  const [file] = await Promise.all([button.page().waitForEvent('download'), button.click()])
  return await readFile(await file.path())
}

/** Returns the rows of pixels in the picture of a chart, from the top down, each as the sorted list of its colours. */
async function pictureOf(chart: Locator): Promise<string[][]> {
  const png = await savedBy(chart.getByText('PNG'))
  return await chart.page().evaluate(`(async () => {
    const image = new Image()
    image.src = 'data:image/png;base64,${png.toString('base64')}'
    await image.decode()
    const context = new OffscreenCanvas(image.width, image.height).getContext('2d', { willReadFrequently: true })
    context.drawImage(image, 0, 0)
    return Array.from({ length: image.height }, (_, y) => {
      const pixels = new Set(new Uint32Array(context.getImageData(0, y, image.width, 1).data.buffer))
      return [...pixels].map((pixel) => [0, 8, 16].map((shift) => (pixel >> shift) & 255).join(', ')).sort()
    })
  })()`)
}

describe.skipIf(!hasChromium)('a page', { timeout: 120_000 }, () => {
  let cluster: Cluster
  let browser: Browser

  beforeAll(async () => {
    cluster = await Cluster.create()
    browser = await launch()
  })

  afterAll(async () => {
    await browser?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  const open = (file: string): Promise<Page> => openPage(browser, pathToFileURL(file).href, SCREENS[0])
  const reportOf = async (results: ResultFolder): Promise<Page> => {
    const file = path.join(cluster.folder, 'report.html')
    await writeFile(file, reportPage(results))
    return await open(file)
  }

  it('saves a chart of the first screen with its load above the plot, and its legend below', async () => {
    const steps = [100, 200, 300].map((perSecond) => ({ perSecond }))
    await using page = await reportOf(
      stagedRun("workload: [{ op: read, path: 'd/*' }], steps: { concurrency: [1, 8, 64] }", steps),
    )
    const chart = page.locator('.run-charts .chart').last()
    const whole = await pictureOf(chart)

    // The margin and the legend are within the last 60 CSS pixels.
    const swatches: string[] = await page.evaluate(
      "[...document.querySelectorAll('.run-charts > :last-child .swatch')].map((one) => getComputedStyle(one).borderTopColor)",
    )
    expect(swatches.length).toBeGreaterThan(1)
    expect(
      whole
        .slice(-120)
        .flat()
        .map((colour) => `rgb(${colour})`),
    ).toEqual(expect.arrayContaining(swatches))

    // The load takes its own room, so all below the title is the same without it.
    await page.evaluate("for (const load of document.querySelectorAll('.run-charts .load')) load.replaceChildren()")
    const bare = await pictureOf(chart)
    expect(whole.length).toBeGreaterThan(bare.length + 40)
    const plotOf = (rows: string[][]): number[] => rows.slice(120 - bare.length, -120).map(({ length }) => length)
    expect(plotOf(whole)).toEqual(plotOf(bare))
  })

  it.for([cleanRun, troubledRun])('names the unit of each column of numbers in its CSV files', async (run) => {
    await using page = await reportOf(await run())
    const closed = page.locator('details:not([open]) > summary')
    while ((await closed.count()) > 0) await closed.first().click()

    const tables = await page.locator('table:has(caption .save)').all()
    expect(tables.length).toBeGreaterThan(6)
    for (const table of tables) {
      const csv = (await savedBy(table.locator('caption .save'))).toString()
      const [head = [], row = []] = csv.split('\r\n', 2).map((line) => line.replaceAll(/"[^"]*"/g, 'text').split(','))
      const shown = await table.locator('tbody tr').first().locator('td').allTextContents()
      const bare = head.filter(
        (name, at) => WITH_UNIT.test(shown[at] ?? '') && /^[\d.]+$/.test(row[at] ?? '') && !name.endsWith(')'),
      )
      expect(bare, head.join()).toEqual([])
    }
  })

  it('of a comparison links to the reports that exist, also after all folders were moved', async () => {
    const before = path.join(cluster.folder, 'before')
    const parents = ['javascript:alert(1) #?%20 <b>&amp;', 'plain', 'without a report']
    const dirs: string[] = []
    for (const [seed, parent] of parents.entries()) {
      await mkdir(path.join(before, parent), { recursive: true })
      const dir = await new History({ seed, agents: 1, seconds: 10 + seed }).writeFolder(path.join(before, parent))
      await writeReport(dir)
      dirs.push(dir)
    }
    await rm(path.join(dirs[2] ?? '', 'report.html'))
    const compare = cluster.command(['report', '--compare', ...dirs, '--out', 'before/compare.html'])
    expect((await compare.ended).code, compare.stderr).toBe(0)

    const after = path.join(cluster.folder, 'after')
    await rename(before, after)
    await using page = await open(path.join(after, 'compare.html'))
    expect(await page.locator('#runs .runs li').count()).toBe(3)
    const links = await page.locator('#runs a').evaluateAll((all) => all.map((link) => link.href))
    expect(links.map((link) => fileURLToPath(link)).sort()).toEqual(
      dirs.slice(0, 2).map((dir) => path.join(after, path.relative(before, dir), 'report.html')),
    )

    await page.locator('#runs a').first().click()
    await page.locator('.head.of-run').waitFor()
  })
})
