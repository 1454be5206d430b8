/** report.html of a run whose leader was killed, in a browser, compared with the result folder. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { compareMany, writeComparison } from '../../src/cli/report/mod.ts'
import { type ResultFolder, readResults } from '../../src/cli/results/mod.ts'
import { generatedRun, SWEEP } from '../cli/report/compare/generated.ts'
import { type BrowserScreen, expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'
import { Cluster } from './cluster.ts'
import { HELD, heldPlan, hold, untilWaiting } from './plans.ts'

const NAMES = ['alpha', 'beta', 'gamma']
const BY_OP = '[aria-label="Results by stage and operation, all agents"] tbody tr'

describe.skipIf(!hasChromium)('report.html of a run in which the leader was killed', () => {
  let cluster: Cluster
  let browser: Browser
  let folder: ResultFolder
  let file: string
  let leader: string

  beforeAll(async () => {
    cluster = await Cluster.of(NAMES, { args: ['--once'] })
    leader = cluster.leader()
    await hold(cluster, leader)
    const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '3'])
    const left = NAMES.filter((name) => name !== leader)
    await untilWaiting(cluster, left, HELD)
    await cluster.kill(leader)
    expect((await submit.ended).code).toBe(0)
    const dir = await cluster.results()
    folder = await readResults(dir)
    file = pathToFileURL(path.join(dir, 'report.html')).href
    browser = await launch()
  })

  afterAll(async () => {
    await browser?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  const open = (screen: BrowserScreen): Promise<Page> => openPage(browser, file, { ...screen, offline: true })

  it('shows a lane for each agent, the change of leaders, and the lost agent', async () => {
    const page = await open(SCREENS[0])
    const { summary, decisions } = folder
    expect(await page.locator('.lane .name').allTextContents()).toEqual(summary.agents)
    expect(await page.locator('.lane.lost .name').allTextContents()).toEqual([leader])
    expect(await page.locator('.lane .mark.lost').count()).toBe(1)
    const led = [...new Map(decisions.map((decision) => [decision.term, decision.leader])).values()]
    expect(await page.locator('.leader-bar').allTextContents()).toEqual(led)
    expect(led).toHaveLength(2)
    const releases = decisions.filter(({ kind }) => kind === 'release')
    expect(await page.locator('.release').count()).toBe(releases.length)
    expect(await page.locator('#verdict').textContent()).toBe('! DOUBTFUL')
    expect(await page.locator('.checks').textContent()).toContain(leader)
    await page.close()
  })

  it('shows the results of summary.json', async () => {
    const page = await open(SCREENS[0])
    const { stages } = folder.summary
    await page.getByText('All percentiles').click()
    const rows = await page.locator(BY_OP).allTextContents()
    const figures = stages.flatMap((stage) => stage.ops.map((ops) => ({ stage, ops })))
    expect(rows).toHaveLength(figures.length)
    for (const [at, { stage, ops }] of figures.entries()) {
      expect(rows[at]).toContain(`${stage.sequence} ${stage.name}${ops.op}${ops.count.toLocaleString('en-US')}`)
    }
    await page.close()
  })

  it('saves each of its charts as a picture', async () => {
    const page = await openPage(browser, file, { ...SCREENS[0], offline: true })
    await expectPictures(page)
    await page.close()
  })

  it('has a comparison that fits, is accessible, keeps labels as text, and saves its charts', async () => {
    const label = '<img src=x>&\u0001'
    const runs = [100, 102, 98].flatMap((rate) => [
      generatedRun({ label: 'old', rate, plan: SWEEP }),
      generatedRun({ label, rate: 1.5 * rate, plan: SWEEP }),
    ])
    const compared = path.join(cluster.folder, 'compare.html')
    await writeComparison(compared, compareMany(runs))

    const page = await openPage(browser, pathToFileURL(compared).href, { ...SCREENS[0], offline: true })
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

/** Each chart has a button, and its picture has more colours than an empty one. */
async function expectPictures(page: Page): Promise<void> {
  const buttons = await page.locator('button:text-is("PNG"):visible').all()
  expect(buttons.length).toBeGreaterThan(2)
  expect(buttons).toHaveLength(await page.locator(':is(.chart, .timeline, .host-stage):visible').count())

  for (const button of buttons) {
    const [saved] = await Promise.all([page.waitForEvent('download'), button.click()])
    const colours = await page.evaluate(`(async () => {
      const image = new Image()
      image.src = 'data:image/png;base64,${readFileSync(await saved.path(), 'base64')}'
      await image.decode()
      const context = new OffscreenCanvas(image.width, image.height).getContext('2d')
      context.drawImage(image, 0, 0)
      return new Set(new Uint32Array(context.getImageData(0, 0, image.width, image.height).data.buffer)).size
    })()`)
    expect(colours, saved.suggestedFilename()).toBeGreaterThan(50)
  }
}
