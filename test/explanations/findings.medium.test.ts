/** Generated runs with planted limits: the finding names the planted one or says "unknown", and never a wrong one. */

import { describe, expect, it } from 'vitest'
import { type Bottleneck, stageOfPass } from '../../src/criteria/mod.ts'
import { overviewInMarkdown } from '../../src/report/markdown.ts'
import { findingsInJson, overviewOf, renderOverview } from '../../src/report/mod.ts'
import { Dice } from '../results/figures/generated-loads.ts'
import { highestRate, measure, plant, type World } from './model.ts'
import { FAMILIES } from './planted.ts'

/** For more: PACELINE_TEST_VARIATIONS=200. */
const VARIATIONS = Number(process.env.PACELINE_TEST_VARIATIONS ?? 5)
const NAMED_SHARE_MIN = 0.9

const worldOf = (family: string, seed = 1): World => FAMILIES[family]?.make(new Dice(seed)) ?? expect.fail(family)

describe.each(Object.entries(FAMILIES).map(([name, family], at) => ({ name, family, at })))(
  '$name',
  ({ family, at }) => {
    it('is named, and nothing else is; without --servers, no part of a server is', () => {
      const { truth, alsoTrue = [], mayBeUnknown } = family
      let named = 0

      for (let variation = 0; variation < VARIATIONS; variation++) {
        const dice = new Dice(1000 * at + variation)
        const world = family.make(dice)
        const [summary, machines] = measure(plant(world, dice))
        const [found, blind] = [machines?.evidence, []].map((servers) =>
          findingsInJson(summary, servers).flatMap(({ limits }) => limits.map(({ code }) => code)),
        ) as [string[], string[]]

        expect([...truth, ...alsoTrue, 'unknown'], JSON.stringify(world)).toEqual(expect.arrayContaining(found))
        expect(found).not.toEqual([])
        expect(blind.filter((code) => code.startsWith('server_'))).toEqual([])
        if (truth.every((code) => found.includes(code))) named++
      }
      expect(named).toBeGreaterThanOrEqual(mayBeUnknown ? 0 : NAMED_SHARE_MIN * VARIATIONS)
    })
  },
)

function shown(world: World): { terminal: string; markdown: string; page: string[] } {
  const [summary, machines] = measure(plant(world, new Dice(1)))
  const overview = overviewOf(summary, false, machines)
  return {
    terminal: renderOverview(overview, {}),
    markdown: overviewInMarkdown(overview, ''),
    page: overview.findings.map(({ text }) => text),
  }
}

const ONE_STEP: World = { hosts: 3, bytes: 2 ** 20, ms: 10, depths: [64], most: {}, readsServers: true }
const SWEEP: World = { ...ONE_STEP, depths: [4, 16, 64] }
const NO_MORE = "More depth or more clients won't help."

it.each<[World, string | RegExp]>([
  [{ ...ONE_STEP, fixedRate: 300 }, 'Limit: the fixed rate. For more, raise io_rate.'],
  [
    { ...ONE_STEP, most: { clientCpu: 900 } },
    'Limit: the CPUs of all 3 clients. Use more hosts, or stop other programs.',
  ],
  [{ ...ONE_STEP, hosts: 1, most: { thread: 900 } }, 'Limit: a busy thread of the client. Raise threads in the plan.'],
  [{ ...ONE_STEP, most: { clientLink: 357.63 } }, 'Limit: the link of all 3 clients (eth0, 1 Gb/s). Use more hosts or'],
  [SWEEP, 'Limit: too little depth (the rate still grew with it). Raise concurrency.'],
  [{ ...ONE_STEP, slowHost: 3 }, 'Limit: a slow host (h2). "paceline diagnose" tells'],
  [{ ...ONE_STEP, slowEndpoint: 9 }, /^Limit: a slow endpoint \(.*gw2.*\)\. Check that server, and the route to it\.$/],
  [
    { ...ONE_STEP, most: { serverLink: 3576 } },
    RegExp(`^Limit: the link of store2 .eth0 sent 9. % of 10 Gb/s.. ${NO_MORE}`),
  ],
  [{ ...ONE_STEP, most: { serverCpu: 900 } }, /^Limit: the CPU of store2 \(9\d % of 16 cores\)/],
  [{ ...ONE_STEP, most: { core: 900 } }, /^Limit: one core of store2 \(9\d % busy, while its other cores had room\)/],
  [
    { ...ONE_STEP, most: { slowDisk: 900 } },
    /^Limit: disk sdc of store2 \(.* s for an operation, similar disks \d+ µs\)/,
  ],
  [{ ...SWEEP, most: { disks: 900 } }, 'Limit: the disks of store1, store2, store3 (requests queued there, '],
  [{ ...SWEEP, most: { slots: 900 }, readsServers: false }, "network to it. More depth won't help. --servers can show"],
  [
    { ...ONE_STEP, most: { core: 900, clientCpu: 900 } },
    /^Limit: the CPUs of all 3 clients and one core of store2 [^.]*\. [^.]*\.$/,
  ],
  [
    { ...ONE_STEP, fixedRate: 40_000 },
    "Limit: too little depth or the storage. Raise concurrency. If that doesn't help, lower",
  ],
  [
    { ...ONE_STEP, fromDisks: 0.03 },
    "These servers' disks read 3 % of the data, so caches or other servers delivered the rest.",
  ],
])('the terminal, the page and the summary have the same words, directly below the figures: %j', (world, words) => {
  const { terminal, markdown, page } = shown(world)
  const [line = ''] = page

  expect(line).toMatch(words)
  expect(terminal).toMatch(RegExp(`^ {3}get .* x \\d+ .*\\n( {5}.*\\n)* {3}${RegExp.escape(line)}$`, 'm'))
  expect(markdown.replaceAll('\\', '')).toMatch(RegExp(`^- \\*\\*get: .*\\n\\n${RegExp.escape(line)}$`, 'm'))
})

it("says that more depth won't help only if the last steps show it, and then it doesn't", () => {
  const said = { yes: 0, no: 0 }
  for (let seed = 0; seed < 30; seed++) {
    const world = worldOf(
      seed % 2 === 0 ? 'the storage as a whole' : 'slots that fill between the last two steps',
      seed,
    )
    const [before = 0, last = 0] = world.depths.slice(-2).map((depth) => highestRate({ ...world, depths: [depth] }))
    const says = shown(world).terminal.includes("won't help")

    if (says) expect(last / before, JSON.stringify(world)).toBeLessThan(1.15)
    said[says ? 'yes' : 'no']++
  }
  expect(Math.min(said.yes, said.no)).toBeGreaterThan(5)
  expect(shown({ ...SWEEP, depths: [1, 16], most: { slots: 600 } }).page).toEqual([
    'Limit: the storage, or the network to it. More depth mostly adds latency.',
  ])
})

it('an unknown limit has no line in the terminal, and on the page the step that would tell', () => {
  const { terminal, page } = shown(ONE_STEP)

  expect(terminal).not.toContain('Limit')
  expect(page).toEqual(['Limit: unknown. A sweep would tell: steps: { concurrency: [8, 32, 128] }.'])
  expect(shown(worldOf('slots that fill between the last two steps')).page.join()).toContain('more depth would tell')
})

it("a slow agent isn't a slow host if all agents share one host", () => {
  const [summary] = measure(plant({ ...ONE_STEP, slowHost: 3 }, new Dice(1)))
  const machines = summary.machines.map((one) => ({ ...one, host: 'laptop' }))

  expect(findingsInJson({ ...summary, machines })).toMatchObject([{ limits: [{ code: 'unknown' }] }])
})

it('counters that show cached stats are a fact beside the limit', () => {
  const cacheWith = (sentStats: number | null) =>
    findingsInJson(measure(plant({ ...ONE_STEP, readsServers: false, sentStats }, new Dice(1)))[0])[0]?.cache
  expect([0.02, 1, null].map(cacheWith)).toEqual([{ of: 'clients' }, null, null])
})

it("a file system's type doesn't rule out the network", () => {
  const [summary] = measure(plant({ ...SWEEP, most: { slots: 900 }, isOnDisk: true }, new Dice(1)))
  const storage = [{ agents: summary.agents, uri: '', fileSystem: 'ext4', device: '', mountPoint: '', createdBy: null }]

  expect(overviewOf({ ...summary, storage }).findings.map(({ text }) => text)).toEqual([
    "Limit: the storage, or the network to it. More depth won't help.",
  ])
})

it('a full link of the clients has no second line', () => {
  for (const world of [ONE_STEP, SWEEP])
    expect(shown({ ...world, most: { clientLink: 357.63 } }).terminal.match(/link of/g)).toHaveLength(1)
})

it('stages with the same finding share a line, which has the lowest of their figures', () => {
  const one = plant({ ...ONE_STEP, depths: [64, 64, 1], most: { serverCpu: 900 } }, new Dice(1))
  const stages = ['a', 'b', 'c'].map((name) => `{ name: ${name}, type: execute, duration: 10s }`)
  const yaml = one.yaml.replace(/\{ name: get.*/, `${stages.join(', ')}]`)
  const [summary, machines] = measure({ ...one, yaml })

  const percents = findingsInJson(summary, machines?.evidence).flatMap(({ limits }) =>
    limits.flatMap((limit) => ('percent' in limit ? Number(limit.percent) : [])),
  )
  expect(new Set(percents).size).toBe(2)
  expect(overviewOf(summary, false, machines).findings.map(({ text }) => text)).toEqual([
    `Limit of a, b: the CPU of store2 (${Math.min(...percents)} % of 16 cores). ${NO_MORE}`,
    expect.stringMatching(/^Limit of c: unknown/),
  ])
})

it("a diagnosis only gets a server's part beside its own answer, and not if the rates of its hosts have added up", () => {
  const toldWith = (cause: Bottleneck['cause'], most: World['most']): string[] => {
    const one = plant({ ...ONE_STEP, most }, new Dice(1))
    const yaml = one.yaml.replace('name: get', `name: ${stageOfPass('large-reads', 'together-again')}`)
    const [summary, machines] = measure({ ...one, yaml })
    const bottlenecks = [{ cause, agents: [], endpoints: [], loads: ['large-reads'], text: '' }]
    return overviewOf({ ...summary, bottlenecks }, false, machines).findings.map(({ text }) => text)
  }

  expect(toldWith('shared', { core: 900 })).toEqual([
    expect.stringMatching(/^Limit of large-reads: one core of store2/),
  ])
  expect(toldWith('clients', { core: 900 })).toEqual([])
  expect(toldWith('shared', { clientCpu: 900 })).toEqual([])
})
