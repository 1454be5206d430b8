/** Hosts that lose their power during `paceline run --hosts`, and come back. */

import { globSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import type { Check } from '../../src/criteria/mod.ts'
import { readHeard } from '../../src/results/mod.ts'
import { ledgerTopic } from '../../src/work/kinds/integrity/topic.ts'
import { buildExecutable } from '../e2e/executable.ts'
import type { Host } from './netns.ts'
import { type Running, SshHosts, whyNoSsh } from './ssh-hosts.ts'

const WAIT = { timeout: 90_000 }
const ALL = ['h1', 'h2', 'h3']
/** These checks depend on how busy this machine is. */
const OF_SPEED = ['in_step', 'client_had_room', 'rate_reached', 'no_pause']

const workOf = (name: string) =>
  `  - { name: ${name}, type: execute, duration: 2s, workload: [{ op: put, path: a, size: 4KiB }] }`
/** Holds the plan until the host of this stage is off, however late the test is. */
const gateAfter = (name: string) =>
  `  - { name: after-${name}, type: custom, command: sh, args: [-c, 'until test -e /root/go-${name}; do sleep 0.05; done'] }`

/** A host fails in each of `stages`, and a last stage follows. */
const planOf = (rejoin: string, stages: readonly string[]) => `
target: null://x/
concurrency: 1
io_rate: { iops: 50 }
op_log: true
barrier: { type: majority, rejoin: ${rejoin} }
stages:
${stages.flatMap((name) => [workOf(name), gateAfter(name)]).join('\n')}
${workOf('last')}
`

/** The hosts' `rm`, which first saves the folder of a peer. */
const SAVING_RM = '#!/bin/sh\ncase $3 in */runs/*) /bin/cp -r "$3" /tmp/saved;; esac\nexec /bin/rm "$@"\n'

describe.skipIf(whyNoSsh() !== null)('hosts that come back over SSH', { timeout: 240_000 }, () => {
  let set: SshHosts
  let executable: string
  beforeAll(async () => {
    executable = buildExecutable()
    set = await SshHosts.create(3)
  }, 600_000)
  afterAll(async () => await set?.[Symbol.asyncDispose]())
  afterEach(() => {
    for (const host of set.net.hosts) expect([set.processesOn(host), set.keysOn(host)]).toEqual([[], []])
  })

  const paceline = (...words: string[]) => set.start([executable], words)
  const start = (plan: string, hosts: readonly string[], ...flags: string[]) => {
    writeFileSync(path.join(set.folder, 'plan.yaml'), plan)
    return paceline('run', 'plan.yaml', '--hosts', hosts.join(','), ...flags)
  }
  const says = (run: Running, text: string) => vi.waitFor(() => expect(run.text()).toContain(text), WAIT)
  /** The output also says "is back" if the kernel of a test host still delivers the last messages of a killed process. */
  const isAdmitted = async (run: Running, host: Host) => {
    const runs = path.join(set.homeOf(host), '.cache/paceline/runs')
    const logOf = () => readFileSync(globSync(`${runs}/*/log.jsonl`)[0] ?? 'none', 'utf8')
    await vi.waitFor(() => expect(logOf(), run.text()).toMatch(/"plan\.running".*"plan\.accepted"/s), WAIT)
    await says(run, `${host.name} is back`)
  }
  const goOnAfter = (stage: string) => {
    for (const host of set.net.hosts) writeFileSync(path.join(set.homeOf(host), `go-${stage}`), '')
  }
  const resultsOf = (text: string) => /^results: (.+)$/m.exec(text)?.[1] ?? 'none'
  const summaryOf = (text: string) => JSON.parse(readFileSync(path.join(resultsOf(text), 'summary.json'), 'utf8'))
  const decisionsIn = (file: string) =>
    readFileSync(file, 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
      .map(({ kind, sequence, members, startAt }) => ({ kind, sequence, members, startAt }))

  it('restarts every host in turn during one stage, and so the leader too', async () => {
    const [h1, h2, h3] = [set.net.host(0), set.net.host(1), set.net.host(2)]
    for (const host of set.net.hosts) {
      const rm = path.join(set.homeOf(host), '.server/bin/rm')
      rmSync(rm)
      writeFileSync(rm, SAVING_RM, { mode: 0o755 })
    }
    const load = `{ name: load, type: integrity, duration: 60s, objects: 8, size: 4KiB }`
    const plan = planOf('2m', []).replace('null://x/', 'file:///root/disk/\ndistributed: { shared_filesystem: false }')
    const run = start(plan.replace('stages:\n', `stages:\n  - ${load}`), ALL)

    // Its old connections hang without a word.
    await says(run, '(load): started')
    // A writer of which nothing was heard can't be audited.
    await vi.waitFor(() => expect(run.text()).toMatch(/\(load\): .* ops\/s/), WAIT)
    set.net.isolate(h1)
    set.powerOff(h1)
    await says(run, 'h1 was lost')
    await set.boot(h1)
    set.net.heal(h1)

    // Its home is in memory, so the program is gone too.
    await isAdmitted(run, h1)
    set.powerOff(h2)
    rmSync(path.join(set.homeOf(h2), '.cache'), { recursive: true })
    await set.boot(h2)

    await isAdmitted(run, h2)
    set.powerOff(h3)
    await set.boot(h3)

    const { code, text } = await run.ended
    expect(code, text).toBe(0)
    expect(text.match(/^h\d answers, so its peer starts again$/gm), text).toHaveLength(3)
    expect(summaryOf(text).stages[0].returned).toEqual(ALL)
    expect(summaryOf(text).stages[1].integrity).toMatchObject({ lost: 0, corrupt: 0, unchecked: 0 })
    expect(summaryOf(text).stages.at(-1).counted).toEqual(ALL)
    const checks: Check[] = summaryOf(text).checks
    const doubts = checks.filter(({ verdict }) => verdict !== 'passed')
    expect(doubts.filter(({ name }) => !OF_SPEED.includes(name))).toEqual([])
    expect(summaryOf(text).verdict, text).toBe(doubts.length === 0 ? 'passed' : 'doubtful')
    const own = decisionsIn(path.join(resultsOf(text), 'decisions.jsonl'))
    const ofHosts = globSync(`${set.folder}/temp/*/saved/results/*/decisions.jsonl`).map(decisionsIn)
    expect(ofHosts).toEqual([own, own, own])
    const logsOf = (name: string) =>
      readdirSync(path.join(resultsOf(text), 'agents', name)).filter((file) => /^(events|op_log)/.test(file))
    expect(logsOf('h2')).toEqual(['events.jsonl', 'op_log.tsv.zst'])
    expect(logsOf('h3')).toEqual(expect.arrayContaining(['events.1.jsonl', 'events.jsonl', 'op_log.tsv.zst']))
    expect(set.net.hosts.flatMap((host) => set.runsOn(host))).toEqual([])
  })

  it('--attach restarts the peers of a detached run, and Ctrl-C ends a run while a host is away', async () => {
    const [h1, h2] = [set.net.host(0), set.net.host(1)]
    const detached = await start(planOf('2m', ['detached']), ALL, '--detach', '--run-id', 'night').ended
    set.powerOff(h1)
    goOnAfter('detached')
    expect(detached.text).toContain('starts again only while that command runs')
    const attached = paceline('run', '--attach', 'night')
    await says(attached, 'waiting for h1: ')
    await set.boot(h1)
    const fetched = await attached.ended
    expect(fetched.code, fetched.text).toBe(0)
    expect(summaryOf(fetched.text).stages.at(-1).counted).toEqual(ALL)
    expect(set.net.hosts.flatMap((host) => set.runsOn(host))).toEqual([])
    expect(globSync(`${set.folder}/laptop/paceline/detached/*`)).toEqual([])

    const run = start(planOf('1h', ['aborted']), ALL)
    await says(run, '(aborted): started')
    set.powerOff(h2)
    goOnAfter('aborted')
    await says(run, 'waiting for h2: ')
    run.child.kill('SIGINT')
    const { code, text } = await run.ended
    await set.boot(h2)
    expect([code, summaryOf(text).status], text).toEqual([130, 'aborted'])
    expect(text).toMatch(/When h2 is back, .*run:\n {2}paceline run --attach .*--hosts h2$/m)
  })

  it('verify --hosts reads the disk of each agent on its host', async () => {
    const [h1, h2] = [set.net.host(0), set.net.host(1)]
    const plan = (duration: string) => `
target: file:///root/verified/
distributed: { shared_filesystem: false }
stages: [{ name: writes, type: integrity, duration: ${duration}, objects: 8, concurrency: 2, io_rate: { iops: 50 } }]`
    const verify = async (dir: string, hosts: string) => {
      const { code, text } = await paceline('verify', dir, '--hosts', hosts, '--wait', '2', '--json').ended
      return { code, text, ...JSON.parse(/^\{.*^\}$|^\{[^\n]*\}$/ms.exec(text)?.[0] ?? '{}') }
    }
    const alone = start(plan('1h'), ['h1'], '--out', 'alone')
    const witness = await vi.waitUntil(() => globSync(`${set.folder}/alone/*`)[0], WAIT)
    // The first ledger may come before the first write.
    const hasHeard = async () => (await readHeard(witness)).statesOf(ledgerTopic).some((one) => one.acknowledged > 0)
    await vi.waitUntil(hasHeard, WAIT)
    set.powerOff(h1)
    alone.child.kill('SIGINT')
    await alone.ended
    const silent = await verify(witness, 'h1')
    expect(silent).toMatchObject({ code: 1, verdict: 'failed' })
    expect(silent.stages[0].integrity).toMatchObject({ lost: 0, reason: expect.stringMatching(/^h1: .*refused/) })
    await set.boot(h1)
    const back = await verify(witness, 'h1')
    const { integrity } = back.stages[0]
    expect(integrity).toMatchObject({ lost: 0, unchecked: 0, unfinished: [{ writer: 'h1' }] })
    // On a busy machine, the submitter may have missed more than the last writes.
    expect(back.code, back.text).toBe(integrity.unfinished[0].isBehind ? 1 : 0)

    const both = await start(plan('1s'), ['h1', 'h2']).ended
    expect(await verify(resultsOf(both.text), 'h2,h1')).toMatchObject({ code: 0, verdict: 'passed' })
    rmSync(globSync(`${set.homeOf(h2)}/verified/integrity-*/*h2*`)[0] ?? 'none')
    expect(await verify(resultsOf(both.text), 'h1,h2')).toMatchObject({
      ...{ code: 8, verdict: 'data_lost' },
      stages: [{ integrity: { lost: 1, unchecked: 0, examples: [{ writer: 'h2' }] } }],
    })
    expect(await verify(resultsOf(both.text), 'h1')).toMatchObject({ code: 1, stages: [{ integrity: { lost: 0 } }] })
  })
})
