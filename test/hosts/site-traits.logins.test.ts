/** The traits of untidy sites, one by one: a run passes, or is refused with the cause and a cure. */

import { chmodSync, chownSync, readdirSync, readFileSync, statSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, describe, expect, it, vi } from 'vitest'
import { buildExecutable } from '../e2e/executable.ts'
import { Site } from './site.ts'
import { expectPassed, KEEPS_CONNECTIONS, logged, logInByHand, PLAN, runWords, withPassword } from './site-runs.ts'
import { type Ended, whyNoSsh } from './ssh-hosts.ts'

const skipped = whyNoSsh()
if (skipped !== null) process.stderr.write(`Untidy sites are not tested: ${skipped}\n`)

const SPARE_HOME = '/var/tmp/paceline-41000'
/** No host has this folder, so a command ends after its check. */
const ONLY_CHECK = ['--allow', 'file:///mnt/bench/', '--allow', 'file:///mnt/missing/']

const INTEGRITY = `
target: file:///mnt/bench/
stages: [{ type: integrity, duration: 1s, concurrency: 2 }]
`

describe.skipIf(skipped !== null)('an untidy site', () => {
  let executable: string
  beforeAll(() => {
    executable = buildExecutable()
  }, 600_000)

  const paceline = (site: Site, ...words: readonly string[]): Promise<Ended> => site.start([executable, ...words]).ended
  const run = (site: Site, hosts: string, plan?: string) => paceline(site, ...runWords(site, hosts, plan))
  const check = (site: Site, hosts: string) => paceline(site, ...runWords(site, hosts), ...ONLY_CHECK)
  /** Hosts that were reached have only the missing folder as their problem, so they share the only row. */
  const reachedIn = ({ text }: Ended): number => {
    expect(text.match(/^h[\d[].*/gm), text).toEqual([expect.stringMatching(/ {2}\/mnt\/missing\/? does not exist/)])
    return Number(/Cannot start: (\d+) of/.exec(text)?.[1])
  }

  it.for([
    ...['shell=tcsh', 'shell=fish', 'shell=zsh', 'bashrc=echo hello; echo oops >&2', 'bashrc=HOME='],
    ...['home=noexec', 'home=ro', 'home=100m', 'tmp=ro', 'tmp=noexec'],
    ...['sshd=DisableForwarding yes', 'sshd=PermitOpen none', 'sshd=MaxSessions 1'],
    ...[
      'RemoteCommand tmux attach',
      'RequestTTY force',
      'StdinNull yes',
      'SessionType none',
      'ForkAfterAuthentication yes',
    ].map((line) => `ssh-config=${line}`),
  ])('passes with %s', async (trait) => {
    await using site = await Site.create(1, [trait])
    expectPassed(site, await run(site, 'h1'))
  })

  it.for(['jump', 'home=shared', 'clone', 'uid=41002@h2'])('passes on two hosts with %s', async (trait) => {
    await using site = await Site.create(2, [trait])
    expectPassed(site, await run(site, 'h1,h2'))
  })

  it('has one table for all problems, with a cure in each line', async () => {
    const traits = [
      'password@h1',
      'unknown-key@h2',
      'off@h3',
      'shell=nologin@h4',
      'bashrc=exit@h5',
      'bashrc=PATH=~:$PATH@h6',
    ]
    await using site = await Site.create(8, [...traits, 'bashrc=read answer@h7', 'ssh-config=LogLevel QUIET'])
    await site.run('h6', 'echo "echo glibc 2.9" > getconf; chmod +x getconf')

    const { code, text } = await run(site, 'h[1-8]')

    expect(code, text).toBe(1)
    expect(text).toContain('7 of 8 hosts have problems')
    expect(text).toMatch(/^h1 .*Permission denied.*; .*ControlMaster/m)
    expect(text).toMatch(/^h2 .*Host key.*; connect once by hand/m)
    expect(text).toMatch(/^h3 .*; check that the host is up/m)
    expect(text).toMatch(/^h4 .*cannot run a shell script.*; check what "ssh h4/m)
    expect(text).toMatch(/^h5 .*runs no commands; check what "ssh h5/m)
    expect(text).toMatch(/^h6 .*has glibc 2.9; use .*2.28/m)
    expect(text).toMatch(/^h7 .*takes the input of commands; /m)
    expect(await logged(site, 'h1', 'authenticating user')).toBe(1)
  })

  describe('logins', () => {
    it.for([
      { hosts: 32, trait: 'far=40@laptop' },
      { hosts: 8, trait: 'sshd=MaxStartups 1@jump' },
    ])('reach $hosts hosts behind a jump host with $trait', async ({ hosts, trait }) => {
      await using site = await Site.create(hosts, ['jump', trait])
      const ended = await check(site, `h[1-${hosts}]`)
      expect(reachedIn(ended), ended.text).toBe(hosts)
    })

    it('try a jump host that refuses only once, without a password, and use an open connection to it', async () => {
      await using site = await Site.create(3, ['jump', 'password@jump', ...KEEPS_CONNECTIONS])
      const { text } = await check(site, 'h[1-3]')
      expect(text).toMatch(/^h1, h2, h3 +ann@jump: Permission denied/m)
      expect([await logged(site, 'jump', 'authenticating user'), await logged(site, 'jump', 'Failed')]).toEqual([1, 0])

      await logInByHand(site, 'jump')
      expect(reachedIn(await check(site, 'h[1-3]'))).toBe(3)
    })

    it('go through two jump hosts, and send no password to the first', async () => {
      await using site = await Site.create(3, ['password@h1', ...KEEPS_CONNECTIONS])
      await site.run('laptop', "sed -i '1i Host h3\\nProxyJump h1,h2\\nHost *' ~/.ssh/config")
      expect((await check(site, 'h3')).text).toContain('ann@h1: Permission denied')
      expect(await logged(site, 'h1', 'Failed')).toBe(0)

      await logInByHand(site, 'h1')
      expect(reachedIn(await check(site, 'h3'))).toBe(1)
    })

    it("use the user's open connection, and leave it open", async () => {
      await using site = await Site.create(1, ['password', ...KEEPS_CONNECTIONS])
      await logInByHand(site, 'h1')
      expectPassed(site, await run(site, 'h1'))
      expect((await site.run('laptop', 'ssh -o BatchMode=yes h1 true')).code).toBe(0)
    })

    it('take a password from SSH_ASKPASS, and send a wrong one once', async () => {
      await using site = await Site.create(2, ['password'])
      const words = [executable, ...runWords(site, 'h1,h2'), ...ONLY_CHECK]
      expect(reachedIn(await site.start([...withPassword(site), ...words]).ended)).toBe(2)

      await site.start([...withPassword(site, 'wrong'), ...words]).ended
      expect((await logged(site, 'h1', 'Failed password')) + (await logged(site, 'h2', 'Failed password'))).toBe(1)
    })

    it("go on with one new login when the user's connection ends, also without forwarding", async () => {
      await using site = await Site.create(1, ['sshd=DisableForwarding yes', ...KEEPS_CONNECTIONS])
      await logInByHand(site, 'h1')
      const running = site.start([executable, ...runWords(site, 'h1', PLAN.replace('1s', '8s'))])
      await vi.waitFor(() => expect(running.text()).toContain('(execute): started'), { timeout: 120_000 })

      await site.run('laptop', 'ssh -O exit h1')

      expectPassed(site, await running.ended)
      expect(await logged(site, 'h1', 'Accepted')).toBe(2)
    })
  })

  describe('the folder for the program', () => {
    it('is private in /var/tmp, where --attach from another machine and verify find it', async () => {
      await using site = await Site.create(1, ['home=noexec'])
      const started = await paceline(site, ...runWords(site, 'h1', INTEGRITY), '--detach', '--run-id', 'far')
      expect(started.code, started.text).toBe(0)
      expect((await site.run('h1', `stat -c %a:%U ${SPARE_HOME}`)).text).toBe('700:ann\n')

      const elsewhere = ['env', `XDG_CACHE_HOME=${site.folder}/elsewhere`, executable]
      const fetched = await site.start([...elsewhere, 'run', '--attach', 'far', '--hosts', 'h1']).ended
      expect(fetched.code, fetched.text).toBe(0)

      const results = /^results: (.+)$/m.exec(fetched.text)?.[1] ?? 'none'
      const verified = await paceline(site, 'verify', results, '--hosts', 'h1')
      expect(verified.code, verified.text).toBe(0)
      expect(verified.text).not.toContain('Copying')
    })

    it("is never another user's, a link, open to others or below the target, and PACELINE_HOME is the cure", async () => {
      await using site = await Site.create(4, ['home=ro'])
      await site.run('bob@h1', `mkdir -m 755 ${SPARE_HOME}`)
      await site.run('h2', `mkdir -m 700 /tmp/own; ln -s /tmp/own ${SPARE_HOME}`)
      await site.run('h3', `mkdir -m 777 ${SPARE_HOME}`)
      const { text } = await run(site, 'h[1-3]')
      expect(text).toMatch(/^h1, h2, h3 .*Read-only.*another user.*; set PACELINE_HOME/m)

      const inVarTmp = PLAN.replace('/mnt/bench', '/var/tmp')
      expect((await run(site, 'h4', inVarTmp)).text).toContain(`${SPARE_HOME} is below the target`)

      await site.run('h4', `echo 'export PACELINE_HOME="/tmp/my own"' > /mnt/site/h4/home/ann/.bashrc`)
      const cured = await run(site, 'h4', inVarTmp)
      expect(cured.code, cured.text).toBe(0)
      expect((await site.run('h4', 'ls -A /var/tmp')).text).not.toContain('paceline')
    })

    it('is the next one if only the copy shows a limit, as with a quota', async () => {
      await using site = await Site.create(1, ['home=500m'])
      await site.run('root@h1', 'mount -t tmpfs -o nr_inodes=12,uid=41000,mode=700 home /home/ann')
      const ended = await run(site, 'h1')
      expectPassed(site, ended)
      expect(ended.text).toContain(`${SPARE_HOME}, because /home/ann/.cache/paceline can't hold it`)
    })

    it("isn't blamed if the program can't start", async () => {
      await using site = await Site.create(1, ['bashrc=ulimit -d 4000'])
      expect((await run(site, 'h1')).text).toMatch(/^h1 +the program doesn't start: .*ulimit/m)
    })
  })

  it('names the limits that are too low, and meets a limited address space that is enough', async () => {
    const limits = ['-v 60000@h1', '-n 60@h2', '-u 20@h3', '-v 8000000@h4']
    await using site = await Site.create(
      4,
      limits.map((limit) => `bashrc=ulimit ${limit}`),
    )

    const { text } = await run(site, 'h[1-4]')
    expect(text).toMatch(/^h1 +"ulimit -v" limits the address space to 58.6 MiB/m)
    expect(text).toMatch(/^h2 +"ulimit -Hn" allows 60 open files/m)
    expect(text).toMatch(/^h3 +"ulimit -u" allows 20 processes/m)
    expectPassed(site, await run(site, 'h4'))
  })

  it('takes a port after the name of a host', async () => {
    await using site = await Site.create(2, ['sshd=Port 2222@h1'])
    const ended = await run(site, 'ann@h1:2222,h2')
    expectPassed(site, ended)
    expect(ended.text).toContain('total of 2 agents')
  })

  describe('with different uids', () => {
    const TEAM = 43_000
    const keepsData = PLAN.replace('cleanup: true', 'cleanup: false')

    it('names them if the agents have no way, and opens files only to the group after the cure', async () => {
      await using site = await Site.create(2, ['uid=41002@h2', `group=${TEAM}`])
      chownSync(site.bench, 0, TEAM)
      chmodSync(site.bench, 0o775)
      const refused = await run(site, 'h1,h2')
      expect(refused.text).toMatch(/^h2 +uid 41002 .* uid 41000 of h1 .*\/mnt\/bench; .*chmod g\+ws/m)
      expect([refused.code, readdirSync(site.bench)]).toEqual([1, []])

      chmodSync(site.bench, 0o2775)
      const { code, text } = await run(site, 'h1,h2', keepsData)
      expect(code, text).toBe(0)
      expect(statSync(path.join(site.bench, 'data')).mode & 0o777).toBe(0o775)
    })

    it("opens only test data, also fio's, and not what agents and commands write", async () => {
      await using site = await Site.create(2, ['uid=41002@h2', 'bashrc=umask 027'])
      // The agent's working folder has its results so far.
      const look = 'umask; find . -perm /027; find . -name decisions.jsonl'
      const plan = `
target: file:///mnt/bench/data/
stages:
  - { type: execute, duration: 1s, io_rate: { iops: 5 }, workload: [{ op: put, path: own/, object_size: 4KiB }] }
  - type: fio
    job: |
      [job]
      directory=/mnt/bench/data
      size=64k
      rw=write
      filename_format=sub/$jobnum
      exec_postrun=umask | tee /mnt/bench/postrun
  - { type: custom, command: sh, args: [-c, '(${look}) > /mnt/bench/$PACELINE_PEER'] }
`
      const { code, text } = await run(site, 'h1,h2', plan)
      expect(code, text).toBe(0)

      const data = (await site.run('root@h1', 'find /mnt/bench/data ! -name "*.txt" -printf "%m %y\\n" | sort -u')).text
      expect(data).toBe('666 f\n777 d\n')
      const written = (name: string): string => readFileSync(path.join(site.bench, name), 'utf8')
      expect(written('postrun')).toBe('0027\n')
      for (const host of ['h1', 'h2']) expect(written(host)).toMatch(/^0027\n\S+\/decisions.jsonl\n$/)
    })

    it('keeps the umask if each host has its own disk', async () => {
      await using site = await Site.create(2, ['uid=41002@h2'])
      for (const host of ['h1', 'h2']) await site.run(`root@${host}`, 'mkdir -m 777 /home/disk')
      const plan = `${keepsData.replace('/mnt/bench', '/home/disk')}distributed: { shared_filesystem: false }\n`
      expectPassed(site, await run(site, 'h1,h2', plan))
      expect((await site.run('h2', 'stat -c %a /home/disk/data')).text).toBe('755\n')
    })
  })
})
