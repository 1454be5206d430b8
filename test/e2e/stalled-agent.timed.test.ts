/** Real loads in Chromium: the chart, its zoom, the window and the log show the same for an agent that stood still. */

import { execFileSync } from 'node:child_process'
import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { formatMicroseconds } from '../../src/shared/format.ts'
import { sum } from '../../src/shared/numbers.ts'
import { tempFolder } from '../io/helpers.ts'
import { windowsOf } from '../report/window/reading.ts'
import { tableOf } from '../results/long-stage.ts'
import { hasChromium, launch, openPage, SCREENS } from './browser.ts'
import { launcher, Program } from './cluster.ts'

const STALL_MS = 8000

describe.skipIf(!hasChromium)('charts over time', { timeout: 120_000 }, () => {
  let browser: Browser
  beforeAll(async () => {
    browser = await launch()
  })
  afterAll(() => browser.close())

  /** Runs a load, and opens its report. */
  async function load(flags: string, during?: (command: Program) => Promise<void>) {
    const out = tempFolder()
    const words = ['load', `file://${tempFolder()}`, ...flags.split(' '), '--size', '4m', '--out', out]
    const command = new Program([process.execPath, launcher, ...words], { cwd: out, env: process.env })
    await during?.(command)
    await command.ended

    const dir = path.join(out, (await readdir(out))[0] ?? expect.unreachable(command.stderr))
    const page = await openPage(browser, pathToFileURL(path.join(dir, 'report.html')).href, SCREENS[0])
    const log = (await tableOf(dir, 'perf_log_all.tsv')).filter((cell) => cell('stage').startsWith('rand'))
    return { dir, page, log }
  }

  async function zoomInto(page: Page, from: number, to: number): Promise<string[]> {
    const {
      x = 0,
      y = 0,
      width = 0,
    } = (await page.locator('[aria-label="Rate of the run"] .u-over').boundingBox()) ?? {}
    await page.mouse.move(x + from * width, y + 20)
    await page.mouse.down()
    await page.mouse.move(x + to * width, y + 20, { steps: 3 })
    await page.mouse.up()
    await page.locator('#zoom').waitFor()
    return await page.locator('#zoom tbody tr').first().locator('td').allTextContents()
  }

  it('show the work of the others while one of three agents stands still', async () => {
    const { dir, page, log } = await load('randread --io-rate 100 --duration 20s --agents 3', async (command) => {
      await command.says('(randread): started')
      await sleep(5000)
      const children = execFileSync('ps', ['-o', 'pid=,args=', '--ppid', `${command.process.pid}`], {
        encoding: 'utf8',
      })
      const pid = Number.parseInt(children.split('\n').find((line) => line.includes('agent-3')) ?? '', 10)
      process.kill(pid, 'SIGSTOP')
      await sleep(STALL_MS)
      process.kill(pid, 'SIGCONT')
    })

    const slow = log.filter((cell) => Number(cell('max_us')) > 500 * STALL_MS)
    // The backlog may reach into the next row.
    expect(slow.length).toBeOneOf([1, 2])
    const end = Number(slow[0]?.('elapsed_s'))
    expect(Number(slow.at(-1)?.('elapsed_s')) - end).toBeLessThan(1.5)
    const [, rate, , , , p99, max] = await zoomInto(page, (end - 5.5) / 20, (end - 2.5) / 20)

    const text = (await page.locator('#zoom code').textContent())?.split('--window ')[1] ?? ''
    const { window, from = 0, until = 0 } = (await windowsOf(dir, text))[0]?.parts[0] ?? {}
    const rows = log.filter(
      (cell) => Number(cell('timestamp_epoch_ms')) > from + 5 && Number(cell('timestamp_epoch_ms')) < until + 5,
    )

    expect(window?.ops).toBe(sum(rows, (cell) => Number(cell('ops'))))
    expect(window?.opsPerSecond).toBeCloseTo(200, -1.3)
    expect(window?.maxUs).toBeLessThan(500 * STALL_MS)
    expect(Number(rate)).toBeCloseTo(window?.opsPerSecond ?? 0, -0.3)
    expect([p99, max]).toEqual([window?.p99Us, window?.maxUs].map((us) => formatMicroseconds(us ?? 0)))
  })

  it('draw the latencies of a load that leaves most seconds empty', async () => {
    const { page, log } = await load('randread --block-size 1m --io-rate 400KiB/s --duration 10s')
    const drawn: number = await page.evaluate(`(() => {
      const chart = document.querySelector('[aria-label="Latency of the run"]')
      const canvas = chart.querySelector('canvas')
      const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height)
      const columns = new Set()
      for (let at = 0; at < data.length; at += 4) {
        const rgb = data.slice(at, at + 3)
        if (data[at + 3] > 100 && Math.max(...rgb) - Math.min(...rgb) > 80) columns.add((at / 4) % canvas.width)
      }
      return columns.size / chart.querySelector('.u-over').clientWidth
    })()`)

    const timed = log.filter((cell) => Number(cell('ops')) > 0)
    expect(timed.length).toBeLessThan(log.length / 2)
    expect(drawn).toBeCloseTo(timed.length / log.length, 1)
  })
})
