/** The live page during a run whose leader is killed. */

import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type ResultFolder, readResults } from '../../src/results/mod.ts'
import { expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'
import { Cluster } from './cluster.ts'
import { HELD, heldPlan, hold, letGo, untilWaiting } from './plans.ts'

const NAMES = ['alpha', 'beta', 'gamma', 'delta']
const WAIT_MS = 20_000

/** Waits until the page shows a text. */
async function untilShown(page: Page, selector: string, text: RegExp): Promise<void> {
  await page.locator(selector, { hasText: text }).first().waitFor({ state: 'visible', timeout: WAIT_MS })
}

describe.skipIf(!hasChromium)('the live view of a run in which the leader is killed', () => {
  let cluster: Cluster
  let browser: Browser
  let page: Page
  let url: string
  let leader: string
  let seen: string
  let results: ResultFolder

  beforeAll(async () => {
    cluster = await Cluster.of(NAMES, { args: ['--http', '127.0.0.1:0'] })
    leader = cluster.leader()
    seen = NAMES.find((name) => name !== leader) ?? ''
    url = String(cluster.of('node.listening', seen)[0]?.http)
    browser = await launch()
    page = await openPage(browser, url, SCREENS[0])
  })

  afterAll(async () => {
    await browser?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  it('shows the peers and the leader before there is a plan', async () => {
    await untilShown(page, '#connection', /live/)
    await untilShown(page, '.stage-now', /Waiting for a plan/)
    expect(await page.locator('.peer b').allTextContents()).toEqual([...NAMES].sort())
    expect(await page.locator('.peer.leading b').allTextContents()).toEqual([leader])
    expect(await page.locator('.results').isVisible()).toBe(false)
  })

  it('follows the run and the change of leaders without reloading', async () => {
    const second = NAMES.find((name) => name !== leader && name !== seen) ?? ''
    await hold(cluster, leader, second)
    const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '4'])
    const waiting = NAMES.filter((name) => name !== leader && name !== second)
    await untilWaiting(cluster, waiting, HELD)
    await untilShown(page, '.stage-now', /Stage 3 of 5: hold/)
    for (const name of waiting) await untilShown(page, '.agent-now.ready .name', new RegExp(name))
    for (const name of [leader, second]) await untilShown(page, '.agent-now.working .name', new RegExp(name))
    expect(await page.locator('.set-up li').count()).toBe(HELD - 1)
    expect(await page.locator('.lane .span.open').count()).toBe(2)
    for (const screen of SCREENS) await expectFitAndAccessible(page, 'live', screen)
    const chosen = page.locator('#distribution select').first()
    await chosen.focus()
    await cluster.kill(leader)
    const next = new RegExp(`Leader: (?:${NAMES.filter((name) => name !== leader).join('|')})`)
    await untilShown(page, '.stage-now', next)
    await untilShown(page, '.leader-bar.changed', /./)
    await letGo(cluster, leader, second)
    expect((await submit.ended).code).toBe(0)
    await untilShown(page, '#now-title', /Run finished/)
    await untilShown(page, '#verdict', /DOUBTFUL$/)
    // Updates don't take the focus away.
    expect(await page.evaluate('document.activeElement?.closest("#distribution")?.id')).toBe('distribution')
    expect(await chosen.locator('option').count()).toBeGreaterThan(1)
    await cluster.until('it has finished', () => cluster.of('run.finished', seen).length > 0)
    results = await readResults(await cluster.results(seen))
  })

  it('shows at the end what decisions.jsonl and summary.json contain', async () => {
    const { summary, decisions } = results
    expect(await page.locator('.lane .name').allTextContents()).toEqual(summary.agents)
    expect(await page.locator('.lane.lost .name').allTextContents()).toEqual([leader])
    const led = [...new Map(decisions.map((decision) => [decision.term, decision.leader])).values()]
    expect(led.length).toBeGreaterThan(1)
    const bars = await page.locator('.leader-bar').allTextContents()
    expect(bars.filter((name) => led.includes(name))).toEqual(led)
    await page.getByText('All percentiles').click()
    const byOp = '[aria-label="Results by stage and operation, all agents"] tbody tr'
    const rows = await page.locator(byOp).allTextContents()
    const figures = summary.stages.flatMap((stage) => stage.ops.map((ops) => ({ stage, ops })))
    expect(rows).toHaveLength(figures.length)
    for (const [at, { stage, ops }] of figures.entries()) {
      expect(rows[at]).toContain(`${stage.sequence} ${stage.name}${ops.op}${ops.count.toLocaleString('en-US')}`)
    }
    expect(await page.locator('.lane .span.open').count()).toBe(0)
    expect(await page.locator('#connection').isVisible()).toBe(false)
    for (const screen of SCREENS) await expectFitAndAccessible(page, 'live-end', screen)
  })

  it('can be saved as a report of its own', async () => {
    const [file] = await Promise.all([page.waitForEvent('download'), page.getByText('Save report').click()])
    // Browsers show a file as a page only if its name says so.
    const copy = path.join(cluster.folder, file.suggestedFilename())
    await file.saveAs(copy)
    const saved = await openPage(browser, pathToFileURL(copy).href, { ...SCREENS[0], offline: true })
    expect(await saved.locator('.results').textContent()).toBe(await page.locator('.results').textContent())
    await saved.close()
  })

  it('names the result folder, and shows the next plan without the zoom of this one', async () => {
    expect(await page.locator('#result-folder code').textContent()).toBe(await cluster.results(seen))
    await page.locator('.frame[aria-label="Throughput over time"]').press('+')
    await page.locator('#zoom').waitFor()

    const stage = { type: 'execute', duration: '2s', io_rate: 20, workload: [{ op: 'put', size: 1 }] }
    const submit = await cluster.submit(JSON.stringify({ target: 'null://x/', stages: [stage] }), ['--agents', '3'])
    await untilShown(page, 'h1', /plan 2/)
    expect(await page.locator('#zoom').count()).toBe(0)
    expect((await submit.ended).code).toBe(0)
    await untilShown(page, '#result-folder', /-2-\d{8}T/)
  })

  it('keeps the results when the node ends', async () => {
    await cluster.kill(seen)
    await untilShown(page, '#connection', /The node has ended/)
    expect(await page.getByText('Save report').isVisible()).toBe(false)
    expect(await page.locator('.results').isVisible()).toBe(true)
  })
})
