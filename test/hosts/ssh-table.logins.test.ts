/** Plain ssh is the judge: Paceline gets in where ssh does without a question, and the servers' logs show no more tries. */

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, vi } from 'vitest'
import { Site } from './site.ts'
import { whyNoSsh } from './ssh-hosts.ts'

const LOG_IN = `'${process.execPath}' '${fileURLToPath(new URL('log-in.ts', import.meta.url))}'`

/** Programs on the laptop. */
const PROGRAMS = {
  right: 'echo made-up',
  wrong: 'echo wrong',
  cancelled: 'exit 1',
  'right-once': 'mkdir /run/used && echo made-up',
  // A user who presses Ctrl-C at the first question.
  'ctrl-c': 'kill $PPID',
  proxy: 'ssh -W "$1:22" jump',
  'bare-proxy': 'env -i /usr/bin/ssh -W "$1:22" jump',
}

const asking = (program: keyof typeof PROGRAMS, when = 'force'): string =>
  `SSH_ASKPASS=$PWD/${program} SSH_ASKPASS_REQUIRE=${when}`

/** Routes to h1. A semicolon ends a line of the configuration. */
const ROUTES = {
  jump: 'Host h*; ProxyJump jump',
  uri: 'Host h*; ProxyJump ssh://ann@jump:22',
  list: 'Host h1; ProxyJump jump,h2',
  chain: 'Host h1; ProxyJump h2; Host h2; ProxyJump jump',
  command: 'Host h*; ProxyCommand ssh -W %h:%p jump',
  quiet: 'Host h*; ProxyCommand /usr/bin/ssh -W %h:%p -q jump',
  script: 'Host h*; ProxyCommand ./proxy %h',
}
const SHARES = 'Host *; ControlMaster auto; ControlPath /run/open-%C'
const PERSISTS = `${SHARES}; ControlPersist 10m`

const PASSWORD = ['jump', 'password@jump']
const PAM = [...PASSWORD, 'pam@jump']
const NO_KEY = ['jump', 'sshd=AuthenticationMethods publickey@jump', 'sshd=AuthorizedKeysFile none@jump']
const DENIED = /ann@jump: Permission denied/
const noexec = (folders: string): string =>
  `for one in ${folders}; do mount --bind $one $one && mount -o remount,bind,noexec $one || exit; done`

interface Row {
  readonly what: string
  readonly traits: readonly string[]
  readonly config?: string
  readonly variables?: string
  /** A machine, and a line that runs there first. */
  readonly before?: readonly [machine: string, line: string]
  /** What Paceline says. Without it, both get in. */
  readonly refusal?: RegExp
  /** Only the user's own program may give one. */
  readonly wrongPasswords?: number
}

const QUICK_ROWS: readonly Row[] = [
  { what: 'PAM behind a ProxyCommand', traits: PAM, config: ROUTES.command, refusal: DENIED },
  { what: "a service account's shell", traits: [], variables: 'SHELL=/bin/false' },
]

const ROWS: readonly Row[] = [
  ...Object.entries(ROUTES).flatMap(([route, config]): Row[] => [
    { what: `${route}: a key`, traits: ['jump'], config },
    { what: `${route}: a refused key`, traits: NO_KEY, config, refusal: DENIED },
    { what: `${route}: an expired master`, traits: PASSWORD, config: `${config}; ${PERSISTS}`, refusal: DENIED },
  ]),
  ...(['chain', 'script'] as const).flatMap((route): Row[] => {
    const site = { traits: PAM, config: ROUTES[route] }
    return [
      { ...site, what: `${route}: PAM`, refusal: DENIED },
      { ...site, what: `${route}: a right answer`, variables: asking('right') },
      { ...site, what: `${route}: a wrong answer`, variables: asking('wrong'), refusal: /is wrong/, wrongPasswords: 1 },
      { ...site, what: `${route}: a cancelled dialog`, variables: asking('cancelled'), refusal: /gave no password/ },
    ]
  }),
  {
    what: 'an open master of the second jump host',
    traits: ['jump', 'password@h2'],
    config: `${ROUTES.list}; ${PERSISTS}`,
    before: ['laptop', `${asking('right')} ssh -J jump h2 true > /dev/null 2>&1`],
  },
  {
    what: 'an open master of the host',
    traits: [...PASSWORD, 'password@h1'],
    config: `${ROUTES.jump}; ${PERSISTS}`,
    before: ['laptop', `${asking('right')} ssh h1 true > /dev/null 2>&1`],
  },
  {
    what: 'a proxy with its own password',
    traits: PASSWORD,
    config: `Host h1; ProxyCommand env ${asking('right')} ssh -W %h:%p jump`,
  },
  { what: 'LogLevel QUIET', traits: NO_KEY, config: `${ROUTES.chain}; Host *; LogLevel QUIET`, refusal: DENIED },
  { what: 'an unknown jump host', traits: ['jump', 'unknown-key@jump'], config: ROUTES.script, refusal: /Host key/ },
  { what: 'a missing proxy', traits: [], config: 'ProxyCommand missing %h', refusal: /program of your ProxyCommand/ },
  {
    what: 'an expired account on the jump host',
    traits: ['jump', 'pam@jump'],
    config: ROUTES.jump,
    before: ['root@jump', 'chage -E 1 ann'],
    refusal: /account has expired/,
  },
  { what: 'PAM on the host', traits: ['password', 'pam'], refusal: /ann@h1: Permission denied/ },
  { what: 'PAM without a question', traits: ['password', 'pam=auth sufficient pam_permit.so'] },
  {
    what: 'a second factor',
    traits: ['pam', 'sshd=AuthenticationMethods publickey,keyboard-interactive'],
    refusal: /second factor/,
  },
  { what: 'a LocalCommand', traits: [], config: 'PermitLocalCommand yes; LocalCommand echo hello' },
  {
    what: 'Match exec',
    traits: ['jump'],
    config: 'Match host h1 exec "[[ 1 ]]"; ProxyJump jump',
    variables: 'SHELL=/bin/bash',
  },
  { what: 'a key behind env -i', traits: ['jump'], config: 'Host h1; ProxyCommand env -i /usr/bin/ssh -W %h:%p jump' },
  { what: 'tcsh', traits: ['jump'], config: ROUTES.chain, variables: 'SHELL=/bin/tcsh' },
  {
    what: 'a temp folder with noexec',
    traits: PASSWORD,
    config: ROUTES.command,
    before: ['laptop', noexec('/run')],
    refusal: DENIED,
  },
  { what: 'noexec everywhere', traits: [], before: ['laptop', noexec('/run /var/tmp $HOME')] },
  {
    what: 'noexec everywhere, and a jump host',
    traits: PASSWORD,
    config: ROUTES.command,
    before: ['laptop', noexec('/run /var/tmp $HOME')],
    refusal: /set TMPDIR/,
  },
]

async function siteWith(traits: readonly string[], config = '', hosts = config.includes('h2') ? 2 : 1): Promise<Site> {
  const site = await Site.create(hosts, traits)
  for (const [name, line] of Object.entries(PROGRAMS)) {
    writeFileSync(path.join(site.folder, name), `#!/bin/sh\n${line}\n`, { mode: 0o755 })
  }
  const lines = `${config}; Host *; User ann`.replaceAll('; ', '\n')
  writeFileSync(path.join(site.folder, 'site/laptop/home/.ssh/config'), lines)
  return site
}

interface Tries {
  readonly logins: number
  readonly givenUp: number
  readonly wrongPasswords: number
  /** By pam_faillock. */
  readonly counted: number
}

/** What a server has seen since the last call. */
async function triesOn(site: Site, machine: string): Promise<Tries> {
  const untilIdle = "while grep -qsE '\\[(ne[t]|pa[m]|accepte[d])\\]' /proc/[0-9]*/cmdline; do sleep 0.05; done"
  const read = 'cat /run/sshd.log; : > /run/sshd.log; faillock --user ann; faillock --user ann --reset'
  const { text } = await site.run(`root@${machine}`, `${untilIdle}; ${read}`)
  const count = (line: RegExp): number => text.match(line)?.length ?? 0
  return {
    logins: count(/^Accepted /gm),
    givenUp: count(/by authenticating user|Access denied/g),
    wrongPasswords: count(/^Failed password|PAM: (Authentication failure|Permission denied)/gm),
    counted: count(/ RHOST /g),
  }
}

async function expectTidy(site: Site): Promise<void> {
  const left = "ls -d /run/pl-* 2> /dev/null; grep -ls 'pl-ss[h]' /proc/[0-9]*/cmdline"
  await vi.waitFor(async () => expect((await site.run('laptop', left)).text).toBe(''), { timeout: 30_000 })
}

async function compare({ traits, config, variables = '', before, refusal, wrongPasswords = 0 }: Row): Promise<void> {
  await using site = await siteWith(traits, config)
  const first = traits.includes('jump') ? 'jump' : 'h1'
  if (before !== undefined) expect(await site.run(...before)).toMatchObject({ code: 0 })
  await triesOn(site, first)

  const { text } = await site.run('laptop', `${variables} ${LOG_IN} h1`)
  const ours = await triesOn(site, first)
  await expectTidy(site)
  const plain = await site.run('laptop', `${asking('ctrl-c')} ${variables} ssh -n h1 true`)
  const theirs = await triesOn(site, first)

  expect(plain.code === 0, plain.text).toBe(refusal === undefined)
  expect(text).toMatch(refusal ?? /^reached h1$/m)
  expect(ours).toMatchObject({ logins: theirs.logins, wrongPasswords, counted: wrongPasswords })
  expect(ours.givenUp).toBeLessThanOrEqual(refusal === undefined ? 0 : 1)
}

describe.skipIf(whyNoSsh() !== null)('a login ends like that of plain ssh', () => {
  it.for(QUICK_ROWS)('with $what', compare)
  it.for(ROWS)('with $what', { tags: ['soak'] }, compare)
})

describe.skipIf(whyNoSsh() !== null)('a second ssh sends no empty password', { tags: ['soak'] }, () => {
  it.for([
    ['Host h1; ProxyCommand env -i /usr/bin/ssh -W %h:%p jump', DENIED],
    ['Match originalhost h1 exec "ssh jump true"; ProxyJump jump', DENIED],
    ['Match originalhost h1 exec "env -i /usr/bin/ssh jump true"; ProxyJump jump', /BatchMode=yes/],
    ['Host h1; ProxyCommand ./bare-proxy %h', /the script .*bare-proxy.*BatchMode=yes/s],
  ] as const)('with %s', async ([config, refusal]) => {
    await using site = await siteWith(PAM, config)
    await triesOn(site, 'jump')

    expect((await site.run('laptop', `${LOG_IN} h1`)).text).toMatch(refusal)
    expect(await triesOn(site, 'jump')).toMatchObject({ wrongPasswords: 0, counted: 0 })
    await expectTidy(site)
  })
})

describe.skipIf(whyNoSsh() !== null)('logins through a jump host', { tags: ['soak'] }, () => {
  it.for([ROUTES.jump, ROUTES.script])('send one wrong password for all hosts: %s', async (route) => {
    await using site = await siteWith(PAM, `${route}; ${PERSISTS}`, 3)
    const { text } = await site.run('laptop', `${asking('wrong', 'prefer')} ${LOG_IN} h1 h2 h3`)

    expect(text.match(/is wrong/g), text).toHaveLength(3)
    expect(await triesOn(site, 'jump')).toMatchObject({ wrongPasswords: 1, counted: 1 })
  })

  it('share a one-time code, if the configuration shares connections', async () => {
    await using site = await siteWith(PAM, `${ROUTES.jump}; ${PERSISTS}`, 2)
    expect((await site.run('laptop', `${asking('right-once')} ${LOG_IN} h1 h2`)).text).toBe('reached h1\nreached h2\n')
  })

  it.for([ROUTES.command, ROUTES.script])("don't depend on a host that refuses: %s", async (route) => {
    await using site = await siteWith(['jump', 'password@h1'], `${route}; ${SHARES}`, 2)
    expect((await site.run('laptop', `${LOG_IN} h1 h2`)).text).toMatch(/^h1: ann@h1: Permission.*\nreached h2\n$/)
  })

  it('name a jump host that is off', async () => {
    await using site = await siteWith(['jump', 'off@jump'], ROUTES.command)
    expect((await site.run('laptop', `SHELL=/usr/sbin/nologin ${LOG_IN} h1`)).text).toContain('connect to host jump')
  })

  it.for([
    ['right', /told h1/],
    ['right-once', DENIED],
  ] as const)('send no empty password after the end of the command: %s', async ([program, said]) => {
    await using site = await siteWith(PASSWORD, ROUTES.script)
    expect((await site.run('laptop', `${asking(program)} ${LOG_IN} h1 --last`)).text).toMatch(said)
    expect(await triesOn(site, 'jump')).toMatchObject({ wrongPasswords: 0 })
    await expectTidy(site)
  })

  it('end with a command that is killed while they are under way', async () => {
    await using site = await siteWith(PASSWORD, ROUTES.script)
    writeFileSync(path.join(site.folder, 'proxy'), '#!/bin/sh\necho $$ > /run/proxy\nexec sleep 600\n')
    const command = site.start(['sh', '-c', `exec ${LOG_IN} h1`])
    await site.run('laptop', 'until [ -s /run/proxy ]; do sleep 0.05; done')

    await site.signal('KILL')
    await command.ended

    await expectTidy(site)
    expect((await site.run('laptop', 'grep -s sleep "/proc/$(cat /run/proxy)/cmdline"')).text).toBe('')
  })
})
