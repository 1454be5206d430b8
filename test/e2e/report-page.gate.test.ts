/** report.html of a run whose leader was killed, in a browser, compared with the result folder. */

import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type ResultFolder, readResults } from '../../src/results/mod.ts'
import { type BrowserScreen, expectPictures, hasChromium, launch, openPage, SCREENS } from './browser.ts'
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
})
