/** The last screen and the page tell each loss and takeover once, also if no flag has asked for it. */

import { existsSync, readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it, vi } from 'vitest'
import { hasChromium, launch, openPage, SCREENS } from './browser.ts'
import { Cluster } from './cluster.ts'
import { hold, letGo, untilWaiting } from './plans.ts'

const NAMES = ['a', 'b', 'c']
const WAIT = { timeout: 60_000, interval: 20 }

/** Its only stage writes each agent's process ID to a file, and lasts as long as the agent is held. */
function planOf({ folder }: Cluster): string {
  const script = `echo $PPID > ${folder}/pid-$PACELINE_PEER; while [ -e ${folder}/hold-$PACELINE_PEER ]; do sleep 0.02; done`
  const stages = [{ name: 'hold', type: 'custom', command: 'sh', args: ['-c', script] }]
  return JSON.stringify({ target: 'null://x/', barrier: { type: 'majority', straggler_grace: '2m' }, stages })
}

const countOf = (text: string, pattern: RegExp): number => text.replaceAll(/\s+/g, ' ').match(pattern)?.length ?? 0

it.each(['leader', 'follower'])('submit tells of a ready %s that is killed at the last barrier', async (role) => {
  await using cluster = await Cluster.of(NAMES)
  const leader = cluster.leader()
  const [follower = '', last = ''] = NAMES.filter((name) => name !== leader)
  const victim = role === 'leader' ? leader : follower
  await hold(cluster, last)
  const submit = await cluster.submit(planOf(cluster), ['--agents', '3'])
  await untilWaiting(cluster, [leader, follower], 1)
  await cluster.kill(victim)
  await letGo(cluster, last)
  await submit.ended

  expect(countOf(submit.stdout, new RegExp(`\\b${victim} was lost`, 'g')), submit.stdout).toBe(1)
  const takeover = new RegExp(`\\w took over from ${leader} as leader in stage 1 \\(hold\\)\\.`, 'g')
  expect(countOf(submit.stdout, takeover), submit.stdout).toBe(role === 'leader' ? 1 : 0)
})

const LOCAL = ['agent-1', 'agent-2', 'agent-3']

async function startHeld(cluster: Cluster, held: readonly string[]) {
  await writeFile(path.join(cluster.folder, 'plan.yaml'), planOf(cluster))
  await hold(cluster, ...held)
  const run = cluster.command(['run', 'plan.yaml', '--agents', '3', '--http', '127.0.0.1:0'])
  const fileOf = (name: string): string => path.join(cluster.folder, `pid-${name}`)
  const pidOf = (name: string): number => (existsSync(fileOf(name)) ? Number(readFileSync(fileOf(name), 'utf8')) : 0)
  await vi.waitFor(() => expect(LOCAL.map(pidOf), run.stderr).not.toContain(0), WAIT)

  const url = /^live view: (\S+)$/m.exec(run.stderr)?.[1]
  const status = async (): Promise<string> => await (await fetch(`${url}/status`)).text()
  return { run, pidOf, status }
}

async function leaderIn(status: () => Promise<string>): Promise<string> {
  const { core } = JSON.parse(await status()) as { core: { leader: { name: string } } }
  return core.leader.name
}

it('run tells of a leader that is killed at its work, and the first screen of the page has the timeline', async () => {
  await using cluster = await Cluster.create()
  const { run, pidOf, status } = await startHeld(cluster, LOCAL)
  const leader = await leaderIn(status)
  process.kill(pidOf(leader), 'SIGKILL')
  await letGo(cluster, ...LOCAL)
  await run.ended

  expect(countOf(run.stdout, new RegExp(`${leader} was lost`, 'g')), run.stdout).toBe(1)
  expect(countOf(run.stdout, /took over/g), run.stdout).toBe(1)
  expect(run.stdout).not.toContain('--kill')
  if (!hasChromium) return

  await using browser = await launch()
  const dir = /^results: (.+)$/m.exec(run.stdout)?.[1] ?? ''
  const page = await openPage(browser, pathToFileURL(path.join(dir, 'report.html')).href, SCREENS[0])
  await page.setViewportSize({ width: 1280, height: 800 })
  const box = await page.locator('#timeline .legend').boundingBox()
  expect(box && box.y + box.height).toBeLessThanOrEqual(800)
  expect(await page.locator('#agreement').innerText()).toMatch(/^The decision logs of all 3 agents agree/)
})

it('run tells of a ready agent whose end the last release has missed', async () => {
  await using cluster = await Cluster.create()
  const { run, pidOf, status } = await startHeld(cluster, LOCAL)
  const { name: followed } = JSON.parse(await status()) as { name: string }
  const leader = await leaderIn(status)
  const victim = LOCAL.find((name) => name !== leader && name !== followed) ?? ''
  await letGo(cluster, victim)
  await vi.waitFor(() => expect(run.stderr).toContain('1 of 3 ready'), WAIT)

  // A stopped process gives the leader no proof.
  process.kill(pidOf(victim), 'SIGSTOP')
  try {
    await letGo(cluster, ...LOCAL)
    await vi.waitFor(() => expect(run.stderr).toContain('barrier 1 (hold) released'), WAIT)
  } finally {
    process.kill(pidOf(victim), 'SIGKILL')
  }
  await run.ended

  expect(run.stderr).toContain('all 3 ready')
  expect(run.stdout).toContain(
    `${victim} was lost (its process ended) at the end of the plan, after reporting all its work.`,
  )
})
