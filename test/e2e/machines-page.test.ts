/** The picture of the load and the machines in a browser, with made-up clients and servers, and in a real run. */

import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { writeReport } from '../../src/report/mod.ts'
import { startMock } from '../cli/launch/servers/mock-exporter.ts'
import { History, type Plant } from '../results/histories.ts'
import { type MachinesSketch, madeUpClients, writeServers } from '../results/made-up-machines.ts'
import { expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'
import { Cluster } from './cluster.ts'

const SECONDS = 120
const MARKUP = '<img src=x onerror=alert(1)></script>&amp;'

const WAIT = { timeout: 90_000, interval: 250 }
const PLAN = `target: null://x/
stages:
  - { name: first, type: execute, duration: 4s, io_rate: { iops: 50 }, workload: [{ op: put, size: 1KiB }] }
  - { name: second, type: execute, duration: 1h, io_rate: { iops: 100 }, workload: [{ op: put, size: 1KiB }] }
`
/** What the cursor reads once the second stage has run for a while. */
const READINGS = {
  'Servers: CPU': /after (\d\d|\d+:)[\s\S]*127\.0\.0\.1\s+25 %/,
  'Clients: CPU': /after (\d\d|\d+:)[\s\S]*\d %/,
}

const panel = (page: Page, title: string): Locator =>
  page.locator('.panel', { has: page.locator(`h3:text-is("${title}")`) })
const legendOf = (page: Page, title: string): Promise<string[]> =>
  panel(page, title).locator('.legend button').allTextContents()

/** Returns what the cursor of a chart reads at its point with this number. */
async function readAt(page: Page, title: string, point: number): Promise<string> {
  const frame = panel(page, title).locator('.frame')
  const keys = ['Home', ...Array(Math.floor(point / 10)).fill('PageDown'), ...Array(point % 10).fill('ArrowRight')]
  for (const key of keys) await frame.press(key)
  return await frame.locator('.readout').innerText()
}

/** Returns what the cursor reads a few points before the end of a chart. The readings of the last points may not have arrived. */
async function readBeforeEnd(page: Page, title: string): Promise<string> {
  const frame = panel(page, title).locator('.frame')
  for (const key of ['End', ...Array(5).fill('ArrowLeft')]) await frame.press(key)
  return await frame.locator('.readout').innerText()
}

/** The saved picture has about the shape of a slide, and all charts of a column have the same time axis. */
async function expectOneSlide(page: Page): Promise<void> {
  const [saved] = await Promise.all([page.waitForEvent('download'), page.locator('#machines .pictured .save').click()])
  const png = await readFile(await saved.path())
  const shape = png.readUInt32BE(16) / png.readUInt32BE(20)
  expect(shape).toBeGreaterThan(4 / 3)
  expect(shape).toBeLessThan(2)

  const plots = await Promise.all((await page.locator('.panel .u-over').all()).map((plot) => plot.boundingBox()))
  expect(new Set(plots.map((box) => `${box?.x} ${box?.width}`)).size).toBe(2)
}

describe.skipIf(!hasChromium)('the load and the machines', { timeout: 300_000 }, () => {
  let out: string
  let browser: Browser

  async function open(
    agents: number,
    given: Omit<MachinesSketch, 'seconds'>,
    plants: readonly Plant[] = [],
  ): Promise<Page> {
    const load = { seconds: SECONDS, intervalSeconds: agents > 100 ? 10 : 1, bytesOfOp: 2 ** 20 }
    const history = new History({ seed: 1, agents, ...load, plants, machineOf: madeUpClients(given) })
    const dir = await history.writeFolder(await mkdtemp(path.join(out, 'run-')))
    if (given.servers.length > 0) await writeServers(dir, { ...given, seconds: SECONDS })
    await writeReport(dir)

    const file = path.join(dir, 'report.html')
    expect((await stat(file)).size).toBeLessThan(5e6)
    const page = await openPage(browser, `file://${file}`, SCREENS[0])
    onTestFinished(() => page.close())
    await page.locator('#machines').waitFor()
    return page
  }

  beforeAll(async () => {
    out = await mkdtemp(path.join(tmpdir(), 'paceline-machines-page-'))
    browser = await launch()
  })

  afterAll(async () => {
    await browser?.close()
    await rm(out, { recursive: true, force: true })
  })

  it('are one slide with 3 clients and 1 server, in which a missing reading is a gap with a note', async () => {
    const page = await open(3, {
      servers: ['store1'],
      plants: [
        { kind: 'unread', name: 'store1', from: 10, until: 15, reason: 'no reply' },
        { kind: 'slow disk', name: 'store1', disk: 'nvme2n1', from: 20, until: 30 },
      ],
    })
    expect(await page.locator('.panel h3').allTextContents()).toEqual([
      ...[
        'Load: Throughput (MiB/s)',
        'Load: Latency',
        'Clients: CPU',
        'Servers: CPU',
        'Clients: link',
        'Servers: link',
      ],
      ...['Servers: disk reads (MiB/s)', 'Servers: disk latency'],
    ])
    expect(await page.locator('.run-charts').count()).toBe(0)
    expect(await legendOf(page, 'Clients: link')).toEqual(['host-of-host-1', 'host-of-host-2', 'host-of-host-3'])
    expect(await legendOf(page, 'Servers: disk latency')).toEqual(['store1, peak on nvme2n1'])
    expect(await page.locator('.machines .caption').textContent()).toContain("the servers' disk writes (none)")
    await expectOneSlide(page)

    const note = 'no readings of store1 for 5.00 s: no reply'
    expect(await page.locator('.server-gaps li').allTextContents()).toEqual([`2027-01-15 08:00:10 UTC: ${note}`])
    expect(await readAt(page, 'Servers: CPU', 9)).toMatch(/store1\s+[34]\d[.\d]* %/)
    const inGap = await readAt(page, 'Servers: CPU', 12)
    expect(inGap).toContain(note)
    expect(inGap).not.toContain('%')
    expect(await readAt(page, 'Servers: disk latency', 25)).toMatch(/store1 nvme2n1\s+[78][.\d]* ms/)
    for (const screen of SCREENS) await expectFitAndAccessible(page, 'machines-few', screen)
  })

  it('are one slide with 1,000 clients and 100 servers, which names the highest of the shown time', async () => {
    const page = await open(1000, {
      servers: Array.from({ length: 100 }, (_, at) => `store${at + 1}`),
      plants: [
        { kind: 'full cpu', name: 'host-of-host-412', from: 0, until: 80 },
        { kind: 'full cpu', name: 'host-of-host-7', from: 100, until: 120 },
        { kind: 'slow disk', name: 'store37', disk: 'nvme2n1', from: 0, until: SECONDS },
      ],
    })
    expect(await page.locator('.machines > .load').textContent()).toContain('1,000 clients and 100 servers')
    expect(await legendOf(page, 'Clients: CPU')).toEqual(['busiest core', 'highest: mostly host-of-host-412', 'median'])
    expect(await legendOf(page, 'Servers: disk latency')).toEqual(['highest: store37 nvme2n1', 'median'])
    await expectOneSlide(page)

    const frame = panel(page, 'Clients: CPU').locator('.frame')
    for (const key of ['End', '+', 'End', '+', 'End', '+']) await frame.press(key)
    expect(await legendOf(page, 'Clients: CPU')).toContain('highest: host-of-host-7')
    await page.locator('#machines').getByText('Show as table').click()
    expect(await page.locator('#machines tr', { hasText: 'Clients: CPU' }).textContent()).toMatch(
      /100 %100 %host-of-host-7/,
    )
  })

  it("come into view after a click on an event, with times on the load's charts", async () => {
    const page = await open(3, { servers: ['store1'] }, [{ kind: 'stall', from: 50, until: 56 }])
    await page.setViewportSize({ width: 1400, height: 600 })
    await page.evaluate("document.querySelector('#events').scrollIntoView()")
    const load = panel(page, 'Load: Latency')
    expect((await load.boundingBox())?.y).toBeLessThan(0)

    await page.locator('#events tbody button').first().click()
    const [chart, bar] = [await load.boundingBox(), await page.locator('#zoom').boundingBox()]
    expect(chart?.y).toBeGreaterThan(0)
    expect((chart?.y ?? 0) + (chart?.height ?? 0)).toBeLessThan(bar?.y ?? 0)

    // The texts are on a canvas, but only an axis with texts has room for them.
    const axisOf = async (title: string) => (await panel(page, title).locator('.u-axis').first().boundingBox())?.height
    expect(await axisOf('Load: Latency')).toBe(await axisOf('Servers: disk latency'))
    expect(await axisOf('Load: Latency')).not.toBe(await axisOf('Servers: CPU'))
  })

  it('have no chart of an idle link', async () => {
    const page = await open(3, { servers: ['store1'], loadAt: () => 0.01 })

    expect((await page.locator('.panel h3').allTextContents()).join()).not.toContain('link')
    expect(await page.locator('.machines .caption').textContent()).toContain("the clients' and servers' link (under 5")
  })

  it('come after the results if no server was named', async () => {
    const page = await open(3, { servers: [] })
    const sections = await page.locator('main > section').evaluateAll((all) => all.map(({ id }) => id))
    expect(sections.filter((id) => ['course', 'results', 'machines'].includes(id))).toEqual([
      'course',
      'results',
      'machines',
    ])
    expect(await page.locator('.panel').count()).toBe(4)
    expect(await page.locator('#machines').textContent()).not.toMatch(/server/i)
  })

  it("show a server's text as text, and say if it has no readings at all", async () => {
    const name = `${MARKUP}${'x'.repeat(200)}`
    const page = await open(3, {
      servers: [name],
      plants: [{ kind: 'unread', name, from: 5, until: 9, reason: MARKUP }],
    })
    await page.locator('#machines').getByText('Show as table').click()
    expect(await page.locator('.server-gaps').textContent()).toContain(`${name} for 4.00 s: ${MARKUP}`)
    expect(await readAt(page, 'Servers: link', 1)).toContain(`${name} eth0`)
    expect(await page.locator('#machines img').count()).toBe(0)
    await expectFitAndAccessible(page, 'machines-markup', SCREENS[2])

    const plants = [{ kind: 'unread', name: 'store1', from: 0, until: SECONDS, reason: 'no reply' }] as const
    const unread = await open(3, { servers: ['store1'], plants })
    expect(await unread.locator('.machines .caption').textContent()).toContain(
      'The servers have no readings in this time.',
    )
  })

  it('are on the live page of a real run, with a server that fails meanwhile, and in its report', async () => {
    await using cluster = await Cluster.create()
    await using server = await startMock(undefined, MARKUP)
    await writeFile(path.join(cluster.folder, 'plan.yaml'), PLAN)
    const flags = ['--agents', '2', '--out', 'submitter', '--http', '127.0.0.1:0', '--servers', server.address]
    const run = cluster.command(['run', 'plan.yaml', ...flags])
    await vi.waitFor(() => expect(run.stderr).toContain('live view: '), WAIT)
    const live = await openPage(browser, /^live view: (\S+)$/m.exec(run.stderr)?.[1] ?? '', SCREENS[0])
    onTestFinished(() => live.close())
    live.setDefaultTimeout(WAIT.timeout)

    // The second stage never ends, so its figures can only be those of the running stage.
    await live.locator('.stage-now', { hasText: 'second' }).waitFor()
    for (const [title, wanted] of Object.entries(READINGS))
      await vi.waitFor(async () => expect(await readBeforeEnd(live, title)).toMatch(wanted), WAIT)
    server.flood()
    await live.locator('#now .server-gaps', { hasText: 'no readings of 127.0.0.1' }).waitFor()
    // Both agents run on one host.
    expect(await live.locator('.machines > .load').textContent()).toContain('1 client and 1 server')
    await expectFitAndAccessible(live, 'machines-live', SCREENS[0])

    run.kill('SIGINT')
    await live.close()
    await run.ended
    const report = await openPage(browser, `file://${await cluster.results()}/report.html`, SCREENS[0])
    onTestFinished(() => report.close())
    await report.locator('#machines').getByText('Show as table').click()
    const rowOf = (figure: string): Promise<string | null> =>
      report.locator('#machines tr', { hasText: figure }).textContent()
    expect(await rowOf('Servers: CPU')).toContain('25 %')
    expect(await rowOf('Servers: disk latency')).toContain(MARKUP)
    expect(await rowOf('Clients: CPU')).toMatch(/\d %/)
    expect(await report.locator('[aria-label="Notes about the servers"]').textContent()).toContain('127.0.0.1')
    expect(await report.locator('.measured-machines').textContent()).toContain('late writeback')
    await expectFitAndAccessible(report, 'machines-real', SCREENS[0])
  })
})
