/** report.html of made-up runs in a browser: the first screen answers the first questions. */

import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ResultsSoFar } from '../../src/cli/mod.ts'
import { diagnose } from '../../src/cli/model/mod.ts'
import { reportPage } from '../../src/cli/report/mod.ts'
import type { ResultFolder } from '../../src/cli/results/mod.ts'
import { abortedRun, cleanRun, madeUpFolder, slowHostRun, stagedRun, troubledRun } from '../cli/made-up-reports.ts'
import { madeUpRun } from '../cli/samples.ts'
import { type BrowserScreen, expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'

/** A4 landscape without margins, CSS pixels. */
const PAPER = { width: 1032, height: 703 }

describe.skipIf(!hasChromium)(
  'a report',
  () => {
    let browser: Browser
    let folder: string

    beforeAll(async () => {
      folder = await mkdtemp(path.join(tmpdir(), 'paceline-pages-'))
      browser = await launch()
    }, 60_000)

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
      expect(await page.locator('.headline').allTextContents()).toEqual(['51.9k ops/s', '39.0k ops/s'])
      expect(await page.locator('.answer').first().textContent()).toContain('16 lanes per agent')
      const largest = `[...document.querySelectorAll('main *')]
        .reduce((a, b) => (parseFloat(getComputedStyle(b).fontSize) > parseFloat(getComputedStyle(a).fontSize) ? b : a)).textContent`
      expect(await page.evaluate(largest)).toBe('51.9k')
      const cells = async (row: number) =>
        await page.locator(`.results tbody tr:nth-child(${row}) > *`).allTextContents()
      // 3 hosts, each with 17,300 gets of 64 KiB per second, 820 µs median.
      expect((await cells(1)).join('|')).toMatch(
        /^3 read\|20.0 s\|get\|[\d,]+\|0\|51.9k\|3.17 GiB\/s\|.*\|820 µs\|2.96 ms\|[^|]*$/,
      )
      expect([(await cells(2))[2], (await cells(3))[2], (await cells(4))[2]]).toEqual(['all', 'get', 'put'])
      expect(await page.locator('.set-up').textContent()).toMatch(
        /^3 set-up stages.*preflight.*prepare.*60,?000 objects.*cleanup/,
      )
      expect(await bottomOf(page, '.results')).toBeLessThan(900)
      expect(await page.locator('#warnings').isVisible()).toBe(false)
      await page.close()
    })

    it('shows the slow host first, with its difference from the median, and each warning once', async () => {
      const results = await slowHostRun()
      const page = await open(results)
      const [read] = await page.locator('.hosts').all()
      expect(await read?.locator('.host').first().textContent()).toMatch(/^host-5.*-3\d %$/)
      expect(await read?.locator('.host.slow').count()).toBe(1)
      const warnings = await page.locator('#warnings li').allTextContents()
      expect(warnings).toEqual([
        '15 of 16 agents (all but host-1) were stalled for 2.3 to 3.7 s (suspended or starved of CPU) (stage read)',
        expect.stringMatching(/^host-5 was 3\d( to 3\d)? % slower than the median agent \(stages read, mixed\)$/),
      ])
      await page.close()
    })

    it('marks only the agents as slow that a warning names', async () => {
      const results = await slowHostRun()
      const stages = results.summary.stages.map((stage) => ({ ...stage, diagnostics: [] }))
      const page = await open({ ...results, summary: { ...results.summary, stages } })
      const hosts = page.locator('.hosts').first()
      expect(await hosts.locator('.host').first().textContent()).toMatch(/^host-5/)
      expect(await hosts.locator('.host.slow').count()).toBe(0)
      await page.close()
    })

    it('says in its title and badge that an expectation is not met, and draws steady state with its band', async () => {
      const stage = 'until_steady: { window: 3, at_most: 4 }, expect: { ops_above: 1000 }'
      const page = await open(
        stagedRun(
          stage,
          [300, 200, 204, 196].map((perSecond) => ({ perSecond })),
        ),
      )
      expect(await page.title()).toBe("Disk check: completed, but an expectation isn't met")
      expect(await page.locator('#verdict').textContent()).toBe("✗ completed, but an expectation isn't met")
      expect(await page.locator('.curve rect.band').count()).toBe(1)
      for (const screen of SCREENS) await expectFitAndAccessible(page, 'report-steady', screen)
      await page.close()
    })

    it('shows lost agents, failed operations and why they failed', async () => {
      const page = await open(await troubledRun())
      expect(await page.locator('#verdict').textContent()).toContain('completed with problems')
      expect(await page.locator('.facts').textContent()).toContain('1 agent lost')
      expect(await page.locator('.results tbody tr').first().textContent()).toContain('3 of 4')
      expect(await page.locator('.results').textContent()).toContain('123,036 (18.4 %)')
      expect(await page.locator('#warnings').textContent()).toContain('gets failed (18.4 %): does not exist (ENOENT)')
      await page.close()
    })

    it('says why a run was aborted, at the top', async () => {
      const page = await open(await abortedRun())
      expect(await page.locator('.reason').textContent()).toContain('No space left on device')
      await page.close()
    })

    it('can be copied as Markdown, and saved as CSV and PNG', async () => {
      const page = await open(await cleanRun())
      await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
      await page.getByRole('button', { name: 'Copy summary' }).click()
      await page.getByRole('button', { name: 'Copied' }).waitFor()
      const text = String(await page.evaluate('navigator.clipboard.readText()'))
      expect(text).toContain(
        '**nightly-42 plan 1**: completed\n\nfile:///mnt/bench/ · 3 hosts · 2027-01-15 08:00 UTC · Paceline 0.1.0',
      )
      expect(text).toMatch(/\| `3 read` \| 20.0 s \| `get` \| [\d,]+ \| 0 \| 51.9k \| 3.17 GiB\/s \|/)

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
        diagnostics:
          stage.name === 'read' ? [diagnose('OTHER_NOTE', { text: 'x \u200fname\u200f: 7 of 9 and so on' })] : [],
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
      const works = Object.fromEntries(
        ['a', 'b'].map((name) => [name, { seconds: 3, latenciesNs: [1000, 2000, 3000] }]),
      )
      const stages = Array.from({ length: 1000 }, (_, at) => ({ name: `step-${at + 1}`, leader: 'a', term: 1, works }))
      const { start, decisions } = madeUpRun({ agents: ['a', 'b'], stages })
      const results = new ResultsSoFar('many-stages', start)
      for (const decision of decisions) results.add(decision, false, 1)
      const page = await open(results.folder({ status: 'completed', reason: '', unilateral: false }, []))
      expect(await page.locator('*').count()).toBeLessThan(10_000)
      await page.getByRole('button', { name: 'Show all 1,000 rows' }).click()
      expect(await page.locator('.results tbody tr').count()).toBe(1000)
      // Nobody understands 50:00, so a run of 54 minutes has marks in minutes.
      expect(await page.locator('.axis span').allTextContents()).toEqual([
        '0',
        '10 min',
        '20 min',
        '30 min',
        '40 min',
        '50 min',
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

    it('fits on paper, with all tables unfolded', async () => {
      const page = await open(await troubledRun(), SCREENS[1])
      await page.emulateMedia({ media: 'print' })
      await page.setViewportSize(PAPER)
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(PAPER.width)
      expect(await page.locator('summary:visible').count()).toBe(0)
      for (const table of await page.locator('main :not([hidden]) > table').all()) {
        expect(await table.isVisible()).toBe(true)
        expect(await table.locator('tbody tr').count()).toBeGreaterThan(0)
      }
      await page.close()
    })

    it.each([
      ['clean', cleanRun],
      ['slow-host', slowHostRun],
      ['troubled', troubledRun],
      ['aborted', abortedRun],
      ['64-hosts', () => madeUpFolder(64)],
    ])('fits and is accessible, wide and narrow, light and dark: %s', async (name, make) => {
      const page = await open(await make())
      for (const screen of SCREENS) await expectFitAndAccessible(page, `report-${name}`, screen)
      await page.close()
    })
  },
  120_000,
)
