/**
 * report.html of made-up runs in a browser: the first screen answers the first questions.
 * @module-tag soak
 */

import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { causeOf } from '../../src/criteria/mod.ts'
import { reportPage, writeComparison } from '../../src/report/mod.ts'
import type { ResultFolder } from '../../src/results/mod.ts'
import { nights } from '../report/compare/nights.ts'
import { compareRuns } from '../report/compare/two-runs.ts'
import { abortedRun, cleanRun, madeUpFolder, slowHostRun, stagedRun, troubledRun } from '../report/made-up-reports.ts'
import { ResultsSoFar } from '../results/outlined.ts'
import { madeUpRun } from '../results/samples.ts'
import { type BrowserScreen, expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'

/** A4 without margins, CSS pixels. */
const PAPER = { width: 703, height: 1031 }

const LARGEST = `[...document.querySelectorAll('main *')]
  .reduce((a, b) => (parseFloat(getComputedStyle(b).fontSize) > parseFloat(getComputedStyle(a).fontSize) ? b : a)).textContent`

/** Three of its four limits are met. */
const acceptanceRun = () =>
  stagedRun(
    'expect: { p99_below: 1ms, p50_below: 5ms, ops_above: 100, errors_below: 1% }',
    [{ perSecond: 500, medianUs: 900 }],
    ['a', 'b'],
  )

describe.skipIf(!hasChromium)('a report', () => {
  let browser: Browser
  let folder: string

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'paceline-pages-'))
    browser = await launch()
  })

  afterAll(async () => {
    await browser?.close()
    await rm(folder, { recursive: true, force: true })
  })

  const open = async (results: ResultFolder, screen: BrowserScreen = SCREENS[0]): Promise<Page> => {
    const file = path.join(folder, `${results.summary.run}.html`)
    await writeFile(file, reportPage(results))
    return await openPage(browser, pathToFileURL(file).href, { ...screen, offline: true })
  }

  /** Bottom edge of an element, CSS pixels from the top of the page. */
  const bottomOf = async (page: Page, selector: string): Promise<number> => {
    const box = await page.locator(selector).first().boundingBox()
    return box === null ? Number.POSITIVE_INFINITY : box.y + box.height
  }

  it('shows what was tested and the results of each measured stage without scrolling', async () => {
    const page = await open(await cleanRun())
    expect(await page.locator('.tested span').allTextContents()).toEqual(['file:///mnt/bench/', '3 hosts'])
    expect(await page.locator('.headline').allTextContents()).toEqual(['51,900 ops/s', '39,000 ops/s'])
    expect(await page.locator('#record').textContent()).toContain('16 lanes per agent')
    expect(await page.evaluate(LARGEST)).toBe('✓ PASSED')
    const cells = async (row: number) => await page.locator(`.results tbody tr:nth-child(${row}) > *`).allTextContents()
    // 3 hosts, each with 17,300 gets of 64 KiB per second, 820 µs median.
    expect((await cells(1)).join('|')).toMatch(
      /^3 read\|20.0 s\|get\|[\d,]+\|0\|51,900\|3.17 GiB\/s\|.*\|820 µs\|2.96 ms\|[^|]*$/,
    )
    expect([(await cells(2))[2], (await cells(3))[2], (await cells(4))[2]]).toEqual(['all', 'get', 'put'])
    expect(await page.locator('.set-up').textContent()).toMatch(
      /^3 set-up stages.*preflight.*prepare.*60,?000 objects.*cleanup/,
    )
    expect(await bottomOf(page, '.headlines')).toBeLessThan(900)
    expect(await page.locator('#warnings').isVisible()).toBe(false)
    await page.close()
  })

  it('shows the slow host first, with its difference from the median, and each warning once', async () => {
    const results = await slowHostRun()
    const page = await open(results)
    const [read] = await page.locator('.hosts').all()
    expect(await read?.locator('.host').first().textContent()).toMatch(/^host-5.*-3\d %$/)
    expect(await read?.locator('.host.slow').count()).toBe(1)
    expect(await bottomOf(page, '.host.slow')).toBeLessThan(900)
    const said = await page.locator('.checks span, .said li, #warnings li').allTextContents()
    expect(said.filter((text) => text.includes('stalled'))).toEqual([
      '15 of 16 agents (all but host-1) were stalled for 2.3 to 3.7 s (suspended or starved of CPU) (stage read)',
    ])
    expect(said.join('\n')).toMatch(/host-5 was 3\d( to 3\d)? % slower than the median agent/)
    await page.close()
  })

  it('marks only the agents as slow that a warning names', async () => {
    const results = await slowHostRun()
    const stages = results.summary.stages.map((stage) => ({ ...stage, causes: [] }))
    const page = await open({ ...results, summary: { ...results.summary, stages } })
    const hosts = page.locator('.hosts').first()
    expect(await hosts.locator('.host').first().textContent()).toMatch(/^host-5/)
    expect(await hosts.locator('.host.slow').count()).toBe(0)
    await page.close()
  })

  it('says in its title and verdict that an expectation is not met, and draws steady state with its band', async () => {
    const stage = 'until_steady: { window: 3, at_most: 4 }, expect: { ops_above: 1000 }'
    const page = await open(
      stagedRun(
        stage,
        [300, 200, 204, 196].map((perSecond) => ({ perSecond })),
      ),
    )
    expect(await page.title()).toBe('Disk check: NOT MET')
    expect(await page.locator('#verdict').textContent()).toBe("✗ NOT MET completed, but an expectation isn't met")
    expect(await page.locator('.curve rect.band').count()).toBe(1)
    for (const screen of SCREENS) await expectFitAndAccessible(page, 'report-steady', screen)
    await page.close()
  })

  it('begins with the verdict, the broken limit and its chart, also on a phone', async () => {
    const page = await open(acceptanceRun())
    expect(await page.evaluate(LARGEST)).toBe('✗ NOT MET')
    expect(await page.locator('.checks li').first().textContent()).toMatch(
      /^✗read: expected p99 below 1 ms, got [\d.]+ ms$/,
    )
    expect(await page.locator('#charts .legend').textContent()).toContain('limit: p99 below 1 ms')
    expect(await bottomOf(page, '#charts canvas')).toBeLessThan(900)
    expect(await bottomOf(page, '#charts')).toBeLessThan(await bottomOf(page, '#timeline'))
    await expectFitAndAccessible(page, 'report-acceptance', SCREENS[2])
    expect(await bottomOf(page, '.checks .broken')).toBeLessThan(600)
    const cutOff = `[...document.querySelectorAll(':is(.head, #answer, #record) *')].filter((one) =>
        one.getBoundingClientRect().right > innerWidth || (one.clientWidth > 0 && one.scrollWidth > one.clientWidth + 1)).map((one) => one.textContent)`
    expect(await page.evaluate(cutOff)).toEqual([])
    await page.close()
  })

  it('has the whole record on its first sheet, and prints on few', async () => {
    const page = await open(acceptanceRun())
    const pdf = (await page.pdf({ preferCSSPageSize: true })).toString('latin1')
    expect(pdf).toMatch(/\/MediaBox \[0 0 59[456][.\d]* 84[12]/)
    expect(pdf.match(/\/Type \/Page\b/g)?.length).toBeLessThanOrEqual(2)
    await page.emulateMedia({ media: 'print' })
    await page.setViewportSize(PAPER)
    for (const part of ['#verdict', '#answer', '#record']) expect(await bottomOf(page, part)).toBeLessThan(PAPER.height)
    expect(await bottomOf(page, '#record')).toBeLessThan(await bottomOf(page, '#charts'))
    expect(await page.locator('.checks li', { hasText: /expected .*, got / }).count()).toBe(4)
    const record = await page.locator('#record').textContent()
    for (const text of [
      'read: get',
      'null://x/',
      'host-of-a, host-of-b',
      '2027-01-15 08:00 UTC',
      'Paceline 0.1.0 on node 24.18.0',
      'SHA-256',
    ]) {
      expect(record).toContain(text)
    }
    await page.close()
  })

  it('draws a curve with its limit and its best step', async () => {
    const steps = [100, 200, 400, 9000].map((medianUs, at) => ({ perSecond: 1000 * 2 ** at, medianUs }))
    const page = await open(stagedRun('steps: { concurrency: [1, 2, 4, 8] }, stop_when: { p99_above: 5ms }', steps))
    expect(await page.locator('#answer').textContent()).toContain('p99 below 5 ms')
    expect(await page.locator('.curve path.limit').count()).toBe(1)
    expect(await page.locator('.curve text.strong').allTextContents()).toEqual([
      expect.stringMatching(/ at depth 4 \(best\)$/),
    ])
    expect(await bottomOf(page, '.curve .plot > svg')).toBeLessThan(900)
    await page.close()
  })

  it('of a trend begins with what changed', async () => {
    const [base, ...between] = nights(30, (at) => (at < 18 ? 1 : 0.8))
    const other = between.pop()
    if (base === undefined || other === undefined) throw new Error('There are no runs')
    const file = path.join(folder, 'trend.html')
    await writeComparison(file, compareRuns(base, other, { between }))
    const page = await openPage(browser, pathToFileURL(file).href, { ...SCREENS[0], offline: true })
    expect(await page.evaluate(LARGEST)).toMatch(/^Slower since 2027-02-02/)
    expect(await page.locator('.curve').first().locator('.dot').count()).toBe(30)
    for (const screen of SCREENS) await expectFitAndAccessible(page, 'trend', screen)
    await page.close()
  })

  it('shows lost agents, failed operations and why they failed', async () => {
    const page = await open(await troubledRun())
    expect(await page.locator('#verdict').textContent()).toBe('! DOUBTFUL')
    expect(await page.locator('.facts').textContent()).toContain('1 agent lost')
    expect(await page.locator('.results tbody tr').first().textContent()).toContain('3 of 4')
    expect(await page.locator('.results').textContent()).toContain('123,036 (18.4 %)')
    expect(await page.locator('.checks').textContent()).toContain('gets failed (18.4 %): does not exist (ENOENT)')
    await page.close()
  })

  it('says why a run was aborted, at the top', async () => {
    const page = await open(await abortedRun())
    expect(await page.locator('.reason').textContent()).toContain('No space left on device')
    await page.close()
  })

  it('says that the results of an aborted stage include a part of the work of a stopped agent', async () => {
    const run = await abortedRun()
    const [last] = run.summary.stages.slice(-1)
    const page = await open(run)
    expect(last?.partial.length).toBeGreaterThan(0)
    expect(await page.locator('#agents .gone').textContent()).toContain(` a part of ${last?.name}.`)
    await page.close()
  })

  it('names the agents that may still be working after an abort on its first screen', async () => {
    const run = await abortedRun()
    const mayStillWork = [{ agent: 'b', until: Date.UTC(2030, 0, 1, 12) }]
    const page = await open({ ...run, summary: { ...run.summary, mayStillWork } })

    expect(await page.locator('.unconfirmed').textContent()).toBe(
      "b didn't confirm the abort, and may still be working until 2030-01-01 12:00:00 UTC.",
    )
    expect(await bottomOf(page, '.unconfirmed')).toBeLessThan(await bottomOf(page, '#answer'))
    await page.close()
  })

  it('can be copied as Markdown, and saved as CSV and PNG', async () => {
    const page = await open(await cleanRun())
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    await page.getByRole('button', { name: 'Copy summary' }).click()
    await page.getByRole('button', { name: 'Copied' }).waitFor()
    const text = String(await page.evaluate('navigator.clipboard.readText()'))
    expect(text).toContain(
      '**nightly-42 plan 1**: PASSED\n\nfile:///mnt/bench/ · 3 hosts · 2027-01-15 08:00 UTC · Paceline 0.1.0',
    )
    expect(text).toMatch(/\| `3 read` \| 20.0 s \| `get` \| [\d,]+ \| 0 \| 51,900 \| 3.17 GiB\/s \|/)

    const saved = async (name: string) => {
      const [file] = await Promise.all([
        page.waitForEvent('download'),
        page
          .getByRole('button', { name: `Save as ${name}` })
          .first()
          .click(),
      ])
      return { name: file.suggestedFilename(), bytes: await readFile(await file.path()) }
    }
    await page.getByText('All percentiles').click()
    const csv = await saved('CSV: Results by stage and operation')
    expect(csv.name).toBe('nightly-42-plan-1-results-by-stage-and-operation-all-agents.csv')
    const [head = '', ...rows] = csv.bytes.toString().trimEnd().split('\r\n')
    expect(head).toBe(
      'Stage,Op,Ops,Errors,IOPS,MiB/s,Mean (us),p50 (us),p90 (us),p95 (us),p99 (us),p99.9 (us),Max (us)',
    )
    expect(rows.map((row) => row.split(',').slice(0, 2).join())).toEqual([
      '2 prepare,put',
      '3 read,get',
      '4 mixed,get',
      '4 mixed,put',
      '5 cleanup,delete',
    ])
    const png = await saved('PNG: Throughput over time')
    expect([png.name, png.bytes.subarray(1, 4).toString()]).toEqual([
      'nightly-42-plan-1-iops-agents-stacked.png',
      'PNG',
    ])
    await page.close()
  })

  it('keeps the order of a sentence around a name from right to left', async () => {
    const folder = await cleanRun()
    const stages = folder.summary.stages.map((stage) => ({
      ...stage,
      name: stage.name === 'read' ? 'ab\u202ecd' : stage.name,
      causes: stage.name === 'read' ? [causeOf('OTHER_NOTE', { text: 'x \u200fname\u200f: 7 of 9 and so on' })] : [],
    }))
    const page = await open({ ...folder, summary: { ...folder.summary, run: 'turned', stages } })
    const places: number[] = await page.evaluate(`(() => {
      const item = document.querySelector('#warnings li')
      const walker = document.createTreeWalker(item, NodeFilter.SHOW_TEXT)
      const places = []
      while (walker.nextNode()) {
        const { data } = walker.currentNode
        for (const [at, letter] of [...data].entries()) {
          if (!/[a-z0-9:()]/i.test(letter)) continue
          const range = document.createRange()
          range.setStart(walker.currentNode, at)
          range.setEnd(walker.currentNode, at + 1)
          places.push(range.getBoundingClientRect().left)
        }
      }
      return places
    })()`)
    expect(places.length).toBeGreaterThan(20)
    expect(places).toEqual([...places].sort((a, b) => a - b))
    await page.close()
  })

  it('stays usable with 1,000 stages', async () => {
    const works = Object.fromEntries(['a', 'b'].map((name) => [name, { seconds: 3, latenciesNs: [1000, 2000, 3000] }]))
    const stages = Array.from({ length: 1000 }, (_, at) => ({ name: `step-${at + 1}`, leader: 'a', term: 1, works }))
    const { start, decisions } = madeUpRun({ agents: ['a', 'b'], stages })
    const results = new ResultsSoFar('many-stages', start)
    for (const decision of decisions) results.add(decision, false, 1)
    const page = await open(results.folder({ status: 'completed', ending: null, unilateral: false }, []))
    expect(await page.locator('*').count()).toBeLessThan(10_000)
    await page.getByRole('region', { name: 'Stages' }).getByRole('button', { name: 'Show all 1,000 rows' }).click()
    expect(await page.locator('.results tbody tr').count()).toBe(1000)
    expect(await page.locator('.axis span').allTextContents()).toEqual([
      '08:00',
      '08:10',
      '08:20',
      '08:30',
      '08:40',
      '08:50',
    ])
    await page.close()
  })

  it('links to the files beside it', async () => {
    const file = path.join(folder, 'with-files.html')
    const names = ['03_read_results.tsv', 'agents', 'plan.yaml', 'summary.json']
    await writeFile(file, reportPage(await cleanRun(), names))
    const page = await openPage(browser, pathToFileURL(file).href, { ...SCREENS[0], offline: true })
    const links = await page.locator('.files a').allTextContents()
    expect([...links].sort()).toEqual(names)
    await page.close()
  })

  it('sorts its tables by keyboard', async () => {
    const page = await open(await cleanRun())
    await page.getByText('All percentiles').click()
    const table = page.getByRole('region', { name: 'Results by stage and operation' })
    const head = table.locator('th', { hasText: /^Ops$/ })
    await head.locator('button').focus()
    await page.keyboard.press('Enter')
    expect(await head.getAttribute('aria-sort')).toBe('descending')
    const cells = await table.locator('tbody td:nth-child(3)').allTextContents()
    const counts = cells.map((cell) => Number(cell.replaceAll(',', '')))
    expect(counts).toHaveLength(5)
    expect(counts).toEqual([...counts].sort((a, b) => b - a))
    await page.close()
  })

  it('fits on paper, with its results and its whole plan', async () => {
    const page = await open(await troubledRun(), SCREENS[1])
    await page.emulateMedia({ media: 'print' })
    await page.setViewportSize(PAPER)
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(PAPER.width)
    expect(await page.locator('summary:visible').count()).toBe(0)
    for (const table of await page.locator('.results > table').all()) {
      expect(await table.isVisible()).toBe(true)
      expect(await table.locator('tbody tr').count()).toBeGreaterThan(0)
    }
    expect(await page.locator('#plan pre').textContent()).toContain('type: cleanup')
    expect(await page.locator('#timeline').isVisible()).toBe(false)
    await page.close()
  })

  it.each([
    ['clean', cleanRun],
    ['slow-host', slowHostRun],
    ['troubled', troubledRun],
    ['aborted', abortedRun],
    ['unfinished', () => stagedRun('repeat: 3', [{ perSecond: 100 }])],
    ['64-hosts', () => madeUpFolder(64)],
  ])('fits and is accessible, wide and narrow, light and dark: %s', async (name, make) => {
    const page = await open(await make())
    for (const screen of SCREENS) await expectFitAndAccessible(page, `report-${name}`, screen)
    await page.close()
  })
})
