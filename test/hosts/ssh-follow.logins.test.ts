/** Only a word stops a plan on SSH hosts. Its command may lose connections, go offline, or never return. */

import { existsSync, globSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { planIdOn, stateOf } from '../../src/cli/launch/remote/peer-folder.ts'
import type { RunSummary } from '../../src/results/mod.ts'
import { FakeHost } from '../cli/launch/fake-launcher.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { Site } from './site.ts'
import { type Running, whyNoSsh } from './ssh-hosts.ts'

const WAIT = { timeout: 120_000, interval: 500 }
const NAMES = ['h1', 'h2']
const HOSTS = ['--hosts', NAMES.join(',')]
/** These checks depend on how busy this machine is. */
const OF_SPEED = ['in_step', 'client_had_room', 'rate_reached', 'no_pause']

const load = (name: string, duration: string, more = '') =>
  `{ name: ${name}, type: execute, duration: ${duration}, workload: [{ op: put, path: a/, size: 1KiB }]${more} }`
/** Holds the plan until the test opens it. */
const gate = (name: string) =>
  `{ name: ${name}, type: custom, command: sh, args: [-c, 'until test -e /mnt/bench/${name}; do sleep 0.2; done'] }`

/** Each machine of the site has its own process numbers, so these lines only find its own processes. */
const pidsOf = (pattern: string) => `grep -lsE '${pattern}' /proc/[0-9]*/cmdline | cut -d / -f 3`
const SESSIONS = pidsOf('^sshd(-session)?: ann')
const AGENTS = pidsOf('stop-on-e[o]f')
/** The command, its watcher and its clients. */
const OF_COMMAND = pidsOf('pace[l]ine|Batch[M]ode|^ssh')
/** The site's wrapper would stop together with its child, and never continue. */
const STOPPABLE = ['sh', '-c', '"$@" & echo $! > /run/started; wait $!', 'sh']

describe.skipIf(whyNoSsh() !== null)('the command is no controller', { timeout: 300_000 }, () => {
  let site: Site
  let executable: string

  const here = (name: string) => path.join(site.folder, name)
  const onHosts = async (line: string) => {
    const answers = await Promise.all(NAMES.map((name) => site.run(name, line)))
    return answers.map(({ text }) => text).join('')
  }

  const paceline = (...words: string[]) => site.start([...STOPPABLE, executable, ...words])
  const writePlan = (...stages: string[]) => {
    const head = 'target: file:///mnt/bench/\nconcurrency: 1\nio_rate: { iops: 10 }'
    writeFileSync(here('plan.yaml'), `${head}\nstages: [${stages.join(', ')}]\n`)
  }
  const says = (run: Running, text: string) => vi.waitFor(() => expect(run.text()).toContain(text), WAIT)
  const start = async (...stages: string[]) => {
    writePlan(...stages)
    const run = paceline('run', 'plan.yaml', ...HOSTS, '--run-id', 'nap')
    await says(run, '(first): started')
    return run
  }
  /** The command that a message names, without the name of the program. */
  const printed = (text: string, name: string) =>
    new RegExp(`"paceline (${name} [^"]+)"`).exec(text)?.[1]?.split(' ') ?? []

  const open = (name: string) => writeFileSync(path.join(site.bench, name), '')
  const goOffline = () => site.cut('laptop', 'eth0')
  /** Waits until the machine has an SSH connection, and ends it. */
  const reset = (machine: string) =>
    vi.waitUntil(
      async () =>
        (await site.run(`root@${machine}`, `pids=$(${SESSIONS}); kill -s KILL $pids; test -n "$pids"`)).code === 0,
      WAIT,
    )
  const agentsReach = (stage: string) =>
    vi.waitUntil(() => onHosts(`grep -s '"stage.started".*"${stage}"' .cache/paceline/runs/*/log.jsonl`), WAIT)
  const agentsEnd = () => vi.waitFor(async () => expect(await onHosts(AGENTS)).toBe(''), WAIT)
  const commandEnds = () => vi.waitFor(async () => expect((await site.run('laptop', OF_COMMAND)).text).toBe(''), WAIT)

  const summaryOf = (text: string): RunSummary =>
    JSON.parse(readFileSync(path.join(/^results: (.+)$/m.exec(text)?.[1] ?? text, 'summary.json'), 'utf8'))
  /** The results count exactly the files that the storage has. */
  const expectPassed = async (run: Running) => {
    const { code, text } = await run.ended
    expect(code, text).toBe(0)
    const { checks, stages } = summaryOf(text)
    expect(checks.filter(({ verdict, name }) => verdict !== 'passed' && !OF_SPEED.includes(name))).toEqual([])

    const entries = readdirSync(`${site.bench}/a`, { recursive: true, withFileTypes: true })
    const puts = stages.flatMap(({ ops }) => ops).filter(({ op }) => op === 'put')
    expect(puts.reduce((sum, { count }) => sum + count, 0)).toBe(entries.filter((entry) => entry.isFile()).length)
    expect(globSync(here('results/*/agents/*/events.jsonl'))).toHaveLength(2)
  }

  beforeAll(async () => {
    executable = buildExecutable()
    // Without a jump host, the laptop would reach the agents past SSH.
    site = await Site.create(NAMES.length, ['jump'])
  }, 600_000)
  afterAll(async () => await site?.[Symbol.asyncDispose]())
  beforeEach(() => {
    for (const one of [...globSync(`${site.bench}/*`), here('results')]) rmSync(one, { recursive: true, force: true })
  })
  afterEach(async () => {
    await site.heal()
    await agentsEnd()
    await commandEnds()
    expect(await onHosts('ls .cache/paceline/runs')).toBe('')
    expect((await site.run('laptop', 'ls ~/.cache/paceline/detached')).text).toBe('')
  }, 300_000)

  it('passes if each connection is reset in turn, and if the laptop is offline across barriers', async () => {
    const run = await start(load('first', '5s'), gate('one'), load('second', '1s'), gate('two'), load('last', '1s'))
    for (const machine of [...NAMES, 'jump']) await reset(machine)
    await says(run, '(one): started')

    await goOffline()
    open('one')
    await agentsReach('two')
    await says(run, 'still trying')
    await site.heal()

    await says(run, '(two): started')
    open('two')
    await expectPassed(run)
  })

  it('passes if the laptop is offline for five minutes', { tags: ['soak'], timeout: 600_000 }, async () => {
    const run = await start(load('first', '150s'), load('second', '170s'), gate('one'))
    await goOffline()
    await sleep(300_000)
    await site.heal()
    await says(run, '(one): started')
    open('one')
    await expectPassed(run)
  })

  it('fetches the results of a plan that has ended meanwhile, into its one folder', async () => {
    const run = await start(load('first', '3s'), gate('one'), load('last', '1s'))
    await goOffline()
    open('one')
    await agentsEnd()

    // These scripts read the events of a real agent.
    const [folder = ''] = globSync(here('site/h1/home/ann/.cache/paceline/runs/*'))
    const peer = { host: new FakeHost('h1', '', () => null, { every_host: 'yes' }), name: 'h1', folder }
    expect([await stateOf(peer), await planIdOn(peer)]).toEqual(['decided', expect.any(String)])

    await site.heal()
    await expectPassed(run)
    expect(readdirSync(here('results'))).toHaveLength(1)
  })

  it('starts no command of an iteration that it has slept through', async () => {
    const during = (name: string) => `, during: [{ at: 0s, command: touch, args: ['${here(name)}'] }]`
    const run = await start(gate('first'), load('missed', '2s', during('missed')), gate('one'))
    await site.signal('STOP')
    open('first')
    await agentsReach('one')
    await site.signal('CONT')
    await says(run, '(missed): started')
    open('one')
    const { text } = await run.ended
    expect(existsSync(here('missed')), text).toBe(false)
    expect(summaryOf(text).verdict, text).not.toBe('passed')
  })

  it('the hosts finish a profile and remove its folder if the laptop never returns; another machine gets it all', async () => {
    const run = paceline('profile', '/mnt/bench', ...HOSTS, '--size', '8MiB', '--time', '8s')
    await says(run, 'Started on')
    await goOffline()
    // All stop before the first one dies, or the watcher would act. The shell of STOPPABLE must not stop.
    const stopAll = `for pid in $pids; do grep -qs /run/started /proc/$pid/cmdline || kill -s STOP $pid; done`
    await site.run('laptop', `pids=$(${OF_COMMAND}); ${stopAll}; kill -s KILL $pids`)
    await site.run('laptop', 'rm ~/.cache/paceline/detached/*')

    await agentsEnd()
    expect(readdirSync(site.bench)).toEqual([])
    await site.heal()
    const runId = /Started on .* \(run (\S+)\)/.exec(run.text())?.[1] ?? ''
    const { code, text } = await paceline('run', '--attach', runId, ...HOSTS, '--out', 'elsewhere').ended
    expect([code, summaryOf(text).status], text).toEqual([0, 'completed'])
  })

  it.each(['INT', 'TERM'])('SIG%s aborts the plan, also after broken connections', async (name) => {
    const run = await start(load('first', '1h'))
    await reset('jump')
    await site.signal(name)
    const { code, text } = await run.ended
    expect([code, summaryOf(text).status], text).toEqual([130, 'aborted'])
    expect(text).not.toMatch(/h\d failed/)
  })

  it('a closed terminal aborts the plan', async () => {
    writePlan(load('first', '1h'))
    site.start(['script', '-qfc', `exec '${executable}' run plan.yaml ${HOSTS.join(' ')}`, '/dev/null'])
    await agentsReach('first')
    await site.signal('KILL')
    await commandEnds()
    expect(summaryOf(`results: ${globSync(here('results/*'))[0]}`).status).toBe('aborted')
  })

  it('kill -9 stops the load, also after broken connections', async () => {
    await start(load('first', '1h'))
    await reset('jump')
    await site.signal('KILL')
    await agentsEnd()
    const { code, text } = await paceline('run', '--attach', 'nap').ended
    expect([code, summaryOf(text).status], text).toEqual([1, 'aborted'])
    expect(text).toContain('the command that started the run was killed')
    expect(summaryOf(text).stages.at(-1)).toMatchObject({ name: 'first', excluded: [] })
    expect(readdirSync(here('results')), text).toHaveLength(1)
  })

  it('kill -9 stops a profile and removes its folder, also if no new login is possible', async () => {
    const run = paceline('profile', '/mnt/bench', ...HOSTS, '--size', '8MiB', '--time', '1h')
    await says(run, '(sequential-read): started')
    await site.run('laptop', 'mkdir ~/locked && mv ~/.ssh/id_* ~/locked')
    await site.signal('KILL')
    await agentsEnd().finally(() => site.run('laptop', 'mv ~/locked/* ~/.ssh'))
    expect(readdirSync(site.bench)).toEqual([])

    const runId = /Started on .* \(run (\S+)\)/.exec(run.text())?.[1] ?? ''
    const { text } = await paceline('run', '--attach', runId).ended
    expect(summaryOf(text).status, text).toBe('aborted')
  })

  it('after Ctrl-C without a connection, says that the agents go on and how to stop them', async () => {
    const run = await start(load('first', '1h'))
    await goOffline()
    // Otherwise the kernel could still deliver the abort later.
    await reset('jump')
    await site.signal('INT')
    const { code, text } = await run.ended
    expect([code, text]).toEqual([130, expect.stringContaining('the agents go on')])

    await site.heal()
    const aborted = await paceline(...printed(text, 'abort')).ended
    expect(aborted).toEqual({ code: 0, text: 'run nap: plan 1 aborted: aborted by hand\n' })
    const fetched = await paceline(...printed(text, 'run')).ended
    expect(summaryOf(fetched.text).status).toBe('aborted')
  })

  it('Ctrl-C of --attach on another machine leaves the run alone', async () => {
    const run = await start(load('first', '2s'), gate('one'))
    const other = site.start(['env', `XDG_CACHE_HOME=${here('other')}`, executable, 'run', '--attach', 'nap', ...HOSTS])
    await says(other, 'waiting for its end')
    await site.signal('INT')
    expect((await other.ended).code, other.text()).toBe(130)
    expect(other.text()).toContain('The run stays on its hosts')
    open('one')
    await expectPassed(run)
  })

  describe('a machine without the ID and the key of a run', { timeout: 600_000 }, () => {
    const elsewhere = (...words: string[]) =>
      site.start(['env', `XDG_CACHE_HOME=${here('other')}`, executable, ...words])

    it('is told its name on one of its hosts, and follows and stops it with the printed lines', async () => {
      writePlan(load('first', '1h'))
      await paceline('run', 'plan.yaml', ...HOSTS, '--run-id', 'nap', '--label', 'new disks', '--detach').ended
      await agentsReach('first')
      expect((await paceline('run', '--attach', 'wrong').ended).text).toContain('has started run nap on h1')
      await site.run('laptop', 'rm ~/.cache/paceline/detached/*')

      const follow = ['run', '--attach', 'nap', '--hosts', 'h2,h1']
      const stop = ['abort', '--run-id', 'nap', '--hosts', 'h2,h1']
      const exitCodes = { 'run --attach wrong': 4, 'abort --run-id na': 4, 'run plan.yaml': 1 }
      for (const [line, exit] of Object.entries(exitCodes)) {
        const { code, text } = await elsewhere(...line.split(' '), '--hosts', 'h2').ended
        expect([code, printed(text, 'run'), printed(text, 'abort')], text).toEqual([exit, follow, stop])
        expect(text).toMatch(/^Run nap \(new disks, started .* UTC\) is running on h2$/m)
        expect(text).not.toContain('--port')
      }

      writePlan(load('first', '1s'))
      const beside = await elsewhere('run', 'plan.yaml', '--hosts', 'h2', '--port', '4002').ended
      expect([beside.code, printed(beside.text, 'abort')], beside.text).toEqual([0, stop])

      const following = elsewhere(...follow)
      await says(following, 'waiting for its end')
      const reason = `it's "late" \\n $HOME`
      const aborted = await elsewhere(...stop, '--reason', reason).ended
      expect(aborted).toEqual({ code: 0, text: `run nap: plan 1 aborted: ${reason}\n` })
      expect(summaryOf((await following.ended).text)).toMatchObject({ status: 'aborted', reason })
    })

    it('aborts it for all through one host, also if the run of another user has met it', async () => {
      const run = await start(load('first', '1h'))
      const { text } = await elsewhere('run', 'plan.yaml', '--hosts', 'bob@h1').ended
      expect(printed(text, 'abort'), text).toEqual(['abort', '--run-id', 'nap', '--hosts', 'ann@h1'])
      const aborted = await elsewhere(...printed(text, 'abort')).ended
      expect(aborted).toEqual({ code: 0, text: 'run nap: plan 1 aborted: aborted by hand\n' })
      expect(summaryOf((await run.ended).text).status).toBe('aborted')
    })

    it("doesn't call it aborted while an agent is frozen, and later finds its results", async () => {
      writePlan(load('first', '1h'))
      await paceline('run', 'plan.yaml', ...HOSTS, '--run-id', 'nap', '--detach').ended
      await agentsReach('first')
      await site.run('laptop', 'rm ~/.cache/paceline/detached/*')

      await site.run('h2', `kill -s STOP $(${AGENTS})`)
      const { code, text } = await elsewhere('abort', '--run-id', 'nap', ...HOSTS).ended
      await site.run('h2', `kill -s CONT $(${AGENTS})`)
      expect([code, text]).toEqual([1, expect.stringContaining('h2 may go on')])

      await agentsEnd()
      const again = await elsewhere('abort', '--run-id', 'nap', ...HOSTS).ended
      expect(again).toEqual({ code: 0, text: 'run nap: no plan is running\n' })
      const listed = await elsewhere('run', '--attach', 'list', ...HOSTS).ended
      expect([listed.code, listed.text]).toEqual([4, expect.stringContaining('Choose one of these runs')])
      expect(listed.text).not.toContain('FAILED')
      expect(listed.text).toMatch(/^Run nap .* has ended/m)
      expect(summaryOf((await elsewhere(...printed(listed.text, 'run')).ended).text).run).toBe('nap')
    })
  })

  it('ends with exit code 6 after a refused login, and its --attach follows the plan on', async () => {
    const run = await start(load('first', '2s'), gate('one'))
    await site.run('laptop', 'mkdir ~/expired && mv ~/.ssh/id_* ~/expired')
    await reset('jump')
    const { code, text } = await run.ended
    await site.run('laptop', 'mv ~/expired/* ~/.ssh')
    expect([code, text]).toEqual([6, expect.stringContaining('a login was refused')])

    const interrupted = paceline(...printed(text, 'run'))
    await says(interrupted, '(one): started')
    await site.signal('INT')
    expect((await interrupted.ended).text).toMatch(/^DETACHED /m)

    const attached = paceline(...printed(text, 'run'))
    await says(attached, '(one): started')
    open('one')
    await expectPassed(attached)
    expect(readdirSync(here('results')), attached.text()).toHaveLength(1)
  })
})
