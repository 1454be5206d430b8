/** `paceline load` over SSH with a host that misses an abort, or is lost. */

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { type RunSummary, readSummary } from '../../src/results/mod.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { type Running, SshHosts, whyNoSsh } from './ssh-hosts.ts'

interface Load {
  readonly load: Running
  /** The number of files on the storage. */
  files(): number
  summary(): Promise<RunSummary>
}

/** Starts puts on all hosts, and resolves when they are under way. */
async function startLoad(set: SshHosts, flags: string): Promise<Load> {
  // Each host has its own /tmp.
  const folder = mkdtempSync('/var/tmp/pl-abort-')
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const out = mkdtempSync(path.join(set.folder, 'out-'))

  const hosts = set.net.hosts.map(({ name }) => name).join()
  const line = `load file://${folder} put --size 16 --io-rate 10 --concurrency 1 --hosts ${hosts} --out ${out} ${flags}`
  // As in a terminal, all lines go to one place. Two pipes would each get the verdict, and mix their lines.
  const load = set.start(['sh', '-c', 'exec "$0" "$@" 2>&1', buildExecutable()], line.split(' '))
  const files = () => readdirSync(folder, { recursive: true, withFileTypes: true }).filter((one) => one.isFile()).length
  await expect.poll(files, { timeout: 300_000, interval: 250 }).toBeGreaterThan(60)
  return { load, files, summary: () => readSummary(path.join(out, readdirSync(out)[0] ?? '')) }
}

describe.skipIf(whyNoSsh() !== null)('over SSH', { timeout: 900_000 }, () => {
  it('the results have the work of an agent that was cut off from the others and missed the abort', async () => {
    await using set = await SshHosts.create(3)
    const { load, files, summary } = await startLoad(set, '--duration 2h --no-cleanup')
    expect(load.text()).toContain(
      'The loss of one host would end this run. To go on without it, add --set barrier.type=majority',
    )

    set.net.split([set.net.host(0), set.net.host(1)], [set.net.host(2)])
    const before = files()
    await expect.poll(files, { timeout: 60_000, interval: 250 }).toBeGreaterThan(before + 200)
    load.child.kill('SIGINT')

    const { code, text } = await load.ended
    expect(code, text).toBe(130)
    expect(text).toContain('The work of h3 missed the end of the plan, and was added')
    expect(text).not.toContain('may still be working')
    const { stages, mayStillWork } = await summary()
    expect([stages.at(-1)?.ops[0]?.count, mayStillWork]).toEqual([files(), []])
    expect(set.net.hosts.map((host) => set.runsOn(host))).toEqual([[], [], []])
  })

  it('the last screen names a host that is out of reach, and --attach adds its work later', async () => {
    await using set = await SshHosts.create(3)
    const { load, files, summary } = await startLoad(set, '--duration 10m --no-cleanup')
    set.net.isolate(set.net.host(2))
    load.child.kill('SIGINT')

    const { code, text } = await load.ended
    expect(code, text).toBe(130)
    expect(text).toMatch(/h3 didn't confirm the abort, and may still be working until .* UTC/)
    expect((await summary()).mayStillWork).toEqual([{ agent: 'h3', until: expect.any(Number) }])

    set.net.heal()
    const [, attach = ''] = /^ {2}paceline (run --attach .*)$/m.exec(text) ?? []
    const attached = await set.start([buildExecutable()], attach.split(' ')).ended
    expect(attached.text).toContain('The work of h3 missed the end of the plan, and was added')
    const { stages, mayStillWork } = await summary()
    expect([stages.at(-1)?.ops[0]?.count, mayStillWork]).toEqual([files(), []])
  })

  it('after a host of three is cut off, the last six lines say so, and their command stops it', async () => {
    await using set = await SshHosts.create(3)
    const { load, files } = await startLoad(set, '--duration 10m')
    set.net.isolate(set.net.host(2))

    const { text } = await load.ended
    expect(text).not.toContain('warning: h3 does not answer')
    // The text joins both pipes, and each has the verdict.
    const lines = [...new Set(text.trimEnd().split('\n').slice(-7))].slice(-6)
    expect(lines, text).toEqual([
      expect.stringMatching(/^The agent on h3 stopped answering during put \(no answer for \d+ s\)\.$/),
      'With --set barrier.type=majority, a run survives such a loss. When h3 is back, run:',
      expect.stringMatching(/^ {2}paceline run --attach /),
      'The other hosts have removed the test data. If h3 left more, run this there:',
      expect.stringMatching(/^ {2}rm -rf /),
      expect.stringMatching(/^FAILED /),
    ])

    set.net.heal()
    const attached = await set.start([buildExecutable()], lines[2]?.trim().split(' ').slice(1) ?? []).ended
    expect(attached.text).toContain('The test data was removed.')
    expect([set.processesOn(set.net.host(2)), files()]).toEqual([[], 0])
  })

  it('abort --hosts fails, and names a host that is cut off, also if an earlier run with its ID has left files', async () => {
    await using set = await SshHosts.create(3)
    const { load } = await startLoad(set, '--duration 10m --no-cleanup')
    const [, runId = ''] = /Started on .* \(run (\S+)\)/.exec(load.text()) ?? []
    // The agent h3 of that run has ended. It was on another host.
    const earlier = path.join(set.homeOf(set.net.host(0)), `.cache/paceline/runs/${runId}@20200101T000000Z@h3`)
    mkdirSync(earlier)
    writeFileSync(path.join(earlier, 'pid'), '1\nh1\n')
    set.net.isolate(set.net.host(2))

    const { code, text } = await set.start([buildExecutable()], ['abort', '--run-id', runId, '--hosts', 'h1,h2,h3'])
      .ended
    expect(text).toContain(`run ${runId}: plan 1 aborted: aborted by hand`)
    expect(text).toMatch(/h3 didn't confirm the abort, and may still be working until .* UTC/)
    expect(code, text).toBe(1)
    await load.ended
  })

  it('a run on two hosts survives the loss of one with the setting that it advises', { tags: 'soak' }, async () => {
    await using set = await SshHosts.create(2)
    const long = await startLoad(set, '--duration 1h')
    const [, setting = ''] = /would end this run.* add (--set \S+)/.exec(long.load.text()) ?? []
    long.load.child.kill('SIGINT')
    await long.load.ended

    const { load, files, summary } = await startLoad(set, `--duration 20s ${setting}`)
    set.net.isolate(set.net.host(1))
    set.powerOff(set.net.host(1))

    const { text } = await load.ended
    const { status, stages } = await summary()
    expect(status, text).toBe('completed')
    expect(stages.find(({ name }) => name === 'put')?.agents[0]).toMatchObject({
      name: 'h1',
      status: 'ok',
      partial: false,
    })
    expect(files()).toBe(0)
  })
})
