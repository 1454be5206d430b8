/** A kill that was asked for, on the live page and in the report of a real run. */

import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it, vi } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { formatMilliseconds } from '../../src/shared/format.ts'
import { expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'
import { Cluster } from './cluster.ts'

const WAIT = { timeout: 90_000, interval: 100 }
/** Nobody starts the killed agent again, so the barrier stays open for the time of `rejoin`. */
const PLAN = `target: null://x/
io_rate: { iops: 50 }
barrier: { type: majority, rejoin: 6s }
stages:
  - { name: first, type: execute, duration: 3s, workload: [{ op: put, size: 1KiB }] }
  - { name: second, type: execute, duration: 3s, workload: [{ op: put, size: 1KiB }] }
`

it.skipIf(!hasChromium)(
  'a kill is never called a loss, and has the same takeover in the terminal, on both pages and in events.tsv',
  { timeout: 240_000 },
  async () => {
    await using cluster = await Cluster.create()
    await using browser = await launch()
    await writeFile(path.join(cluster.folder, 'plan.yaml'), PLAN)
    const run = cluster.command(['run', 'plan.yaml', '--kill', 'leader@first', '--http', '127.0.0.1:0'])
    await vi.waitFor(() => expect(run.stderr).toContain('live view: '), WAIT)
    const live = await openPage(browser, /^live view: (\S+)$/m.exec(run.stderr)?.[1] ?? '', SCREENS[0])
    live.setDefaultTimeout(WAIT.timeout)

    await live.locator('.agent-now.is-killed', { hasText: 'killed by --kill' }).waitFor()
    await live.locator('#now #events td', { hasText: 'killed by --kill' }).waitFor()
    expect(await live.locator('.stage-now').innerText()).toContain('Stage 1 of 2')
    expect(await live.locator('#now').innerText()).not.toMatch(/\blost\b/)

    await live.locator('#now #events td', { hasText: 'took over after' }).waitFor()
    expect(await live.locator('#now').innerText()).not.toMatch(/\blost\b/)

    const dir = await live.locator('#result-folder code').innerText()
    const [, victim, takeover] =
      /Killed the leader (\S+) at .*?\. (\S+ took over after [\d.]+ m?s)\./.exec(run.stdout) ?? []
    expect(run.stdout).toContain(`results: ${dir}\n`)
    expect(run.stderr).toContain(`${victim} was killed by --kill\n`)
    expect(run.stderr).not.toMatch(/\blost\b/)
    const { away = [], events = [] } = await readSummary(dir)
    expect(Math.abs((away[0]?.from ?? 0) - (events[0]?.at ?? 0))).toBeLessThan(events[0]?.takeoverMs ?? 0)

    const report = await openPage(browser, pathToFileURL(path.join(dir, 'report.html')).href, SCREENS[0])
    for (const page of [live, report]) {
      expect(await page.locator('#events td:nth-child(3)').allTextContents()).toEqual([
        `${victim} killed by --kill; ${takeover}`,
      ])
      expect(await page.locator('.head .facts').innerText()).toContain('1 agent killed by --kill')
      expect(await page.locator('.run-charts .legend').first().innerText()).toContain('planned kill')
      expect(await page.locator('.lane .mark').getAttribute('title')).toContain(`(first); ${takeover}`)
      expect(await page.locator('#agents .gone').innerText()).toContain('Included in the results of first.')
      expect(await page.locator(':is(.head, #answer, #warnings, #agents)').allInnerTexts()).not.toContainEqual(
        expect.stringMatching(/\blost\b/),
      )
    }
    await expectFitAndAccessible(report, 'kill', SCREENS[0])

    const [head = [], row = []] = (await readFile(path.join(dir, 'events.tsv'), 'utf8'))
      .split('\n')
      .map((line) => line.split('\t'))
    const event = Object.fromEntries(head.map((name, at) => [name, row[at]]))
    expect(event).toMatchObject({ kinds: 'kill', stage: 'first', killed: victim })
    expect(takeover).toBe(`${event.successor} took over after ${formatMilliseconds(1000 * Number(event.takeover_s))}`)
  },
)
