/** The live page when its own source has trouble: a start that fails, and a followed agent that is silent. */

import { expect, it, vi } from 'vitest'
import { madeUpFeed } from '../agent/live/made-up-feed.ts'
import { expectFitAndAccessible, hasChromium, launch, openPage, SCREENS } from './browser.ts'
import { Cluster } from './cluster.ts'

const PLAN = '{ target: "null://x/", stages: [{ type: execute, duration: 1s, workload: [{ op: put, size: 1 }] }] }'

it.skipIf(!hasChromium)('shows why a plan did not start, also after the command has ended', async () => {
  await using cluster = await Cluster.of(['a'])
  await using browser = await launch()
  const submit = await cluster.submit(PLAN, ['--agents', '2', '--http', '127.0.0.1:0'])
  await vi.waitFor(() => expect(submit.stderr).toContain('live view: '), { timeout: 60_000 })
  const page = await openPage(browser, /^live view: (\S+)$/m.exec(submit.stderr)?.[1] ?? '', SCREENS[0])
  await page.getByText('Waiting for a plan').waitFor()
  submit.kill('SIGINT')
  await submit.ended

  const reason = await page.locator('#failure').innerText()
  expect(submit.stderr.replaceAll(/\s+/g, ' ')).toContain(reason)
  expect(await page.locator('#now-title').innerText()).toBe("The plan didn't start")
  await expectFitAndAccessible(page, 'start-failed', SCREENS[0])
})

it.skipIf(!hasChromium)('only calls the followed agent silent if its news stop', async () => {
  await using browser = await launch()
  const names = ['h1', 'h2', 'h3']
  const feed = await madeUpFeed(names)
  feed.begin()
  for (const name of names) feed.report(name, { seconds: 1, ops: 100, opsPerSecond: 100 })
  const page = await openPage(browser, feed.url, SCREENS[0])

  await page.locator('#notice', { hasText: 'h1, which this page follows, is silent' }).waitFor()
  expect(await page.locator('.agent-counts').textContent()).toBe('?1 silent…2 unknown')
  expect(await page.locator('.figures.now').textContent()).toMatch(/^IOPS–/)
  await expectFitAndAccessible(page, 'source-silent', SCREENS[0])
})
