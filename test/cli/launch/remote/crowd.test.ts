/** What the start of many hosts prints, copies and checks. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { hostsNotReady, type ReadyHost } from '../../../../src/cli/launch/remote/check-hosts.ts'
import { chooseHome } from '../../../../src/cli/launch/remote/home.ts'
import type { Problem } from '../../../../src/cli/launch/remote/host.ts'
import { installOnAll } from '../../../../src/cli/launch/remote/install.ts'
import { checkThisMachine, limitProblems, warnOfNeighbors } from '../../../../src/cli/launch/remote/limits.ts'
import { HostWarnings } from '../../../../src/cli/launch/remote/problems.ts'
import { surveyHost } from '../../../../src/cli/launch/remote/survey.ts'
import { sayThrough } from '../../../../src/cli/terminal/say.ts'
import { limitsIn } from '../../../../src/shared/system/process-limits.ts'
import { tempFolder } from '../../../io/helpers.ts'
import { FakeHost } from '../fake-launcher.ts'

const TARGETS = Array.from({ length: 1000 }, (_, at) => `node${at + 1}`)

/** The lines that the test says from now on. */
function said(): string[] {
  const lines: string[] = []
  sayThrough((text) => lines.push(text.trimEnd()))
  onTestFinished(() => sayThrough(null))
  return lines
}

describe('hosts with the same problem', () => {
  it('share one row, although their messages have their own names and addresses', () => {
    const rows = TARGETS.map((target, at): Problem => {
      if (at === 0) return [target, '/mnt/a does not exist']
      return [target, at < 500 ? `ann@${target}: denied` : `no route to 10.0.${at >> 8}.${at % 256} port 22`]
    })
    expect(hostsNotReady(rows, 1000).message.split('\n')).toEqual([
      'Cannot start: 1000 of 1000 hosts have problems',
      'host            problem',
      'node1           /mnt/a does not exist',
      'node[2-500]     ann@HOST: denied',
      'node[501-1000]  no route to ADDRESS port 22',
    ])
  })

  it('share one warning', () => {
    const lines = said()
    const warnings = new HostWarnings()
    for (const target of TARGETS) warnings.add(target, new Error(`${target} does not answer`))
    warnings.add('other', new Error('other: its disk is full'))
    warnings.tell()
    expect(lines).toEqual(['warning: node[1-1000]: the host does not answer', 'warning: other: its disk is full'])
  })
})

it('each home gets one copy of the program, however many hosts share it', async () => {
  said()
  const folder = tempFolder()
  // Each copy is tried once.
  const program = { file: path.join(folder, 'program'), version: '1.0.0-0123456789ab' }
  writeFileSync(program.file, `#!/bin/sh\necho "$PACELINE_HOME" >> ${folder}/copies\n`)
  const hosts = await Promise.all(
    ['a', 'b', 'a', 'c', 'b', 'a'].map(async (home, at): Promise<ReadyHost> => {
      const host = new FakeHost(`h${at}`, path.join(folder, home), () => null)
      const facts = { ...(await surveyHost(host, 0, [])), ...(await chooseHome(host, program.version, [])) }
      return { target: host.target, name: host.target, host, facts, program, grant: null, storage: [], mounts: [] }
    }),
  )

  expect(await installOnAll(hosts)).toHaveLength(6)

  const homes = ['a', 'b', 'c'].map((home) => path.join(folder, home, 'paceline'))
  expect(readFileSync(path.join(folder, 'copies'), 'utf8').trim().split('\n').sort()).toEqual(homes)
  for (const home of homes) expect(readdirSync(path.join(home, program.version))).toEqual(['paceline'])
})

it('the keeper ends the programs of a killed command, and lets one stay until its folder is removed', async () => {
  const folder = tempFolder()
  const [brief, lasting] = [path.join(folder, 'brief'), path.join(folder, 'lasting one')]
  for (const own of [brief, lasting]) mkdirSync(own)
  const [first, second] = [0, 1].map(() => spawn('sleep', ['600'], { detached: true, stdio: 'ignore' }))
  onTestFinished(() => {
    for (const program of [first, second]) program?.kill()
  })
  const keeper = new URL('../../../../src/cli/launch/remote/keeper.ts', import.meta.url)
  const script = `
    const { KeptProgram } = await import(${JSON.stringify(keeper)})
    new KeptProgram(${second?.pid}, [${JSON.stringify(lasting)}]).outlive(600)
    new KeptProgram(${first?.pid}, [${JSON.stringify(brief)}])
    process.kill(process.pid, 'SIGKILL')`

  await once(spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: 'inherit' }), 'exit')

  await vi.waitUntil(() => first?.signalCode === 'SIGHUP' && !existsSync(brief), { timeout: 60_000 })
  expect(second?.signalCode).toBeNull()
  await once(spawn('rmdir', [lasting]), 'exit')
  await vi.waitUntil(() => second?.signalCode === 'SIGHUP', { timeout: 60_000 })
})

describe('limits', () => {
  const limitsWith = (line: string) => ({ limits: limitsIn(line), uid: '1000' })

  it.each([
    ['Max open files            1024                 1024                 files', /"ulimit -Hn" allows 1,024 open/],
    ['Max processes             20                   9000                 processes', /"ulimit -u" allows 20 /],
    ['Max address space         2147483648           unlimited            bytes', /"ulimit -v" .* to 2.00 GiB/],
  ])('a host of 1,000 with "%s" is named', (line, problem) => {
    expect(limitProblems(limitsWith(line), 1000)).toEqual([expect.stringMatching(problem)])
  })

  it('a soft limit on open files is no problem, because an agent raises it', () => {
    expect(limitProblems(limitsWith('Max open files            1024                 4096  files'), 1000)).toEqual([])
  })

  it('a host tells its limits', async () => {
    const { limits } = await surveyHost(new FakeHost('h1', tempFolder(), () => null), 0, [])
    expect(limits).toEqual(limitsIn(readFileSync('/proc/self/limits', 'utf8')))
    expect(limits.openFiles).toBeLessThan(Number.POSITIVE_INFINITY)
  })

  it('this machine must have room for all hosts', () => {
    const machine = { openFiles: 4096, threads: [{ free: 2000, setting: '"ulimit -u"' }] }
    expect(() => checkThisMachine(300, 'ssh', machine)).not.toThrow()
    expect(() => checkThisMachine(300, 'slurm', machine)).toThrow(/3,000 more processes.*"ulimit -u" leaves 2,000/)
    expect(() => checkThisMachine(400, 'ssh', machine)).toThrow(/4,864 open files, but "ulimit -Hn" allows 4,096/)
  })

  it("Linux's usual table of neighbors gets a warning with 1,000 hosts, and none with 500", () => {
    const lines = said()
    const hosts = TARGETS.map((target) => ({ target, facts: { neighborsMax: 1024 } }))
    warnOfNeighbors(hosts.slice(0, 500), 500, 1024)
    warnOfNeighbors(hosts, 1000, 1024)
    expect(lines).toEqual([expect.stringMatching(/1,024 neighbors .* this machine and on node\[1-1000\].*gc_thresh3=/)])
  })
})
