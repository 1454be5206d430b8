/** Two real users on one host. Ann needs no flag, and Bob can't join, command or stop what she starts, or read its temp files. */

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { generateSecret } from '../../src/mesh/mod.ts'
import { hasDeno } from '../e2e/cluster.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { Site } from './site.ts'
import { runWords } from './site-runs.ts'
import { type Running, whyNoSsh } from './ssh-hosts.ts'

const skipped = whyNoSsh()
if (skipped !== null) process.stderr.write(`Two users are not tested: ${skipped}\n`)

const CHECKOUT = '/mnt/checkout'
const NODE = [...['env', `LD_LIBRARY_PATH=${onHost(process.env.LD_LIBRARY_PATH ?? '')}`], onHost(process.execPath)]
const PACELINE = [...NODE, `${CHECKOUT}/bin/paceline.js`]
const ON_DENO = [`${CHECKOUT}/node_modules/deno/deno`, 'run', '-A', '--no-lock', `${CHECKOUT}/src/cli/main.ts`]
const ANNS_FOLDER = '/tmp/paceline-peers-41000'
const WAIT = { timeout: 120_000, interval: 200 }
const NO_KEY = 'the peer needs a secret'

const PLAN = `
target: null://
duration: 10m
io_rate: { iops: 5 }
workload: [{ op: put, path: "data/", object_size: 4KiB }]
`

/** Arguments: its name, how long it waits in ms, and the addresses of members. It prints who has met, or why nobody has. */
const MEMBER = `
import { joinGroup } from '${CHECKOUT}/src/mod.ts'
const [name, ms, ...peers] = process.argv.slice(2)
const group = await joinGroup('g', { name, size: 2, peers, joinTimeoutMs: Number(ms) })
console.log(JSON.stringify(Object.fromEntries((await group.meet(name)).data)))
await group.leave()
`

function onHost(file: string): string {
  return file.replaceAll(path.resolve(import.meta.dirname ?? 'test/hosts', '../..'), CHECKOUT)
}

async function newSite(): Promise<Site> {
  const site = await Site.create(1)
  writeFileSync(path.join(site.bench, 'plan.yaml'), PLAN, { mode: 0o644 })
  writeFileSync(path.join(site.bench, 'member.mjs'), MEMBER, { mode: 0o644 })
  return site
}

async function untilSays(program: Running, words: RegExp): Promise<void> {
  await vi.waitUntil(() => words.test(program.text()) || program.child.exitCode !== null, WAIT)
  expect(program.text()).toMatch(words)
}

/** Waits until Ann listens, and returns all her addresses, as Bob can see them. */
function annsAddresses(site: Site): Promise<string[]> {
  return vi.waitFor(async () => {
    const { text } = await site.run('bob@h1', 'ss -Hltne | grep uid:41000')
    const ports = [...text.matchAll(/^LISTEN +\d+ +\d+ +\S+:(\d+)/gm)].map(([, port]) => `127.0.0.1:${port}`)
    expect(ports).not.toEqual([])
    return ports
  }, WAIT)
}

/** Ann has files in the temp folders, and Bob can open none of them. */
async function expectPrivateFiles(site: Site): Promise<void> {
  const find = 'find /tmp /var/tmp /dev/shm /home -mindepth 1 -user ann 2> /dev/null'
  expect((await site.run('bob@h1', find)).text).toMatch(/^\/tmp\/paceline-/m)
  expect((await site.run('bob@h1', `${find} \\( -readable -o -writable -o -executable \\)`)).text).toBe('')
}

async function expectBobKeptOut(site: Site, runId: string): Promise<void> {
  const addresses = await annsAddresses(site)
  const flags = ['--run-id', runId, '--wait', '5', ...addresses.flatMap((address) => ['--peer', address])]
  for (const command of [['abort'], ['submit', '/mnt/bench/plan.yaml']]) {
    const { code, text } = await site.startOn('bob@h1', [...PACELINE, ...command, ...flags]).ended
    expect([code, text.split(NO_KEY).length - 1], text).toEqual([4, addresses.length])
  }

  const joins = addresses.flatMap((address) => ['--join', address])
  const node = site.startOn('bob@h1', [...PACELINE, 'node', '--run-id', runId, '--log', 'json', ...joins])
  await untilSays(node, /the other side ended the handshake/)
  expect(node.text()).not.toContain('peer.joined')
  await expectPrivateFiles(site)
}

describe.skipIf(skipped !== null)('a second user of a host', { timeout: 300_000 }, () => {
  const SLOW = { tags: ['soak'] }
  const STARTED = /: started/
  const ABORT = ['abort', '--wait', '60', '--reason', 'Ann has stopped it', '--run-id']

  it("can't use a node, and its owner can", async () => {
    await using site = await newSite()
    site.startOn('h1', [...PACELINE, 'node', '--run-id', 'anns', '--allow', 'null://'])
    await expectBobKeptOut(site, 'anns')

    const submit = ['submit', '/mnt/bench/plan.yaml', '--run-id', 'anns', '--wait', '60']
    await untilSays(site.startOn('h1', [...PACELINE, ...submit]), STARTED)
  })

  it.for([
    ['run', '/mnt/bench/plan.yaml', '--agents', '2'],
    ['load', '/mnt/bench', 'put', '--size', '4k', '--duration', '10m', '--io-rate', '5'],
  ])("can't stop %s, and its owner can", SLOW, async (words) => {
    await using site = await newSite()
    const run = site.startOn('h1', [...PACELINE, ...words])
    await untilSays(run, STARTED)
    // A run's ID is no secret, so Bob may know it.
    const runId = /\(run ([^)]+)\)/.exec(run.text())?.[1] ?? ''
    await expectBobKeptOut(site, runId)

    await site.startOn('h1', [...PACELINE, ...ABORT, runId]).ended
    expect((await run.ended).text).toContain('Ann has stopped it')
  })

  it("can't stop an agent of --hosts, and its owner can", SLOW, async () => {
    const executable = buildExecutable()
    await using site = await newSite()
    const run = site.start([executable, ...runWords(site, 'h1', PLAN), '--run-id', 'anns'])
    await untilSays(run, STARTED)
    await expectBobKeptOut(site, 'anns')

    await site.start([executable, ...ABORT, 'anns']).ended
    expect((await run.ended).text).toContain('Ann has stopped it')
  })

  it.for<[string, (name: string, seconds: number, peers: string[]) => string[]]>([
    [
      'meet',
      (name, seconds, peers) => [
        ...[...PACELINE, 'meet', 'g', name, '--name', name, '--size', '2', '--timeout', String(seconds)],
        ...peers.flatMap((peer) => ['--peer', peer]),
      ],
    ],
    ['joinGroup', (name, seconds, peers) => [...NODE, '/mnt/bench/member.mjs', name, String(seconds * 1000), ...peers]],
  ])("can't take a place in %s", SLOW, async ([, member]) => {
    await using site = await newSite()
    const first = site.startOn('h1', member('first', 200, []))
    const bob = await site.startOn('bob@h1', member('bob', 5, await annsAddresses(site))).ended
    expect(bob.text).toMatch(/there were only bob\. .*the same secret/)
    await expectPrivateFiles(site)

    await site.startOn('h1', member('second', 200, [])).ended
    const { text } = await first.ended
    expect(JSON.parse(text.slice(text.indexOf('{')))).toEqual({ first: 'first', second: 'second' })
  })

  it(
    "can't plant a key or lock the owner out, whose ten first processes start at once without a home",
    SLOW,
    async () => {
      await using site = await newSite()
      const plant = `umask 0; mkdir ${ANNS_FOLDER}; printf %s '${generateSecret()}' > ${ANNS_FOLDER}/key`
      expect((await site.run('bob@h1', `${plant}; ln -s ${ANNS_FOLDER} ${ANNS_FOLDER}.1`)).code).toBe(0)

      const meet = (at: number): string[] => [
        ...['env', 'HOME=/nonexistent', ...(at < 2 && hasDeno ? ON_DENO : PACELINE)],
        ...['meet', 'g', '--size', '10', '--timeout', '200'],
      ]
      const ended = await Promise.all(Array.from({ length: 10 }, (_, at) => site.startOn('h1', meet(at)).ended))
      for (const { code, text } of ended) expect(code, text).toBe(0)
      expect((await site.run('root@h1', 'find /tmp -user ann -type f')).text).toBe(`${ANNS_FOLDER}.2/key\n`)

      // Her node has another home and temp folder than her command, as under cron.
      site.startOn('h1', ['env', 'HOME=', 'TMPDIR=/var/tmp', ...PACELINE, 'node', '--run-id', 'anns'])
      const [address = ''] = await annsAddresses(site)
      const status = [...PACELINE, 'status', '--run-id', 'anns', '--peer', address]
      expect((await site.startOn('h1', [...status, '--wait', '60']).ended).code).toBe(0)
      const bob = await site.startOn('bob@h1', [...status, '--secret-file', `${ANNS_FOLDER}/key`]).ended
      expect(bob.text).toContain('the peer has another secret')
    },
  )
})
