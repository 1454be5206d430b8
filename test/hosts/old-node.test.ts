/** From a fresh clone to a run on other hosts, on a machine with an old Node, the npm of its time, and no libatomic. */

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { makeRepository } from '../e2e/repository.ts'
import { SshHosts, watch, whyNoSsh } from './ssh-hosts.ts'

const hasMicromamba = spawnSync('micromamba', ['--version']).status === 0
const ROOT_ID = 0
const NOBODY_ID = 65534

/** For a mount namespace. `$1`: an empty folder; a command follows. In an overlay, the device 0:0 hides the file below it. */
const WITHOUT_LIBATOMIC = `
libraries=$(dirname "$(realpath "$(gcc -print-file-name=libatomic.so.1)")")
mount -t tmpfs none "$1" && mknod "$1/libatomic.so.1" c 0 0 && mount -t overlay none -o "lowerdir=$1:$libraries" "$libraries" || exit
shift
exec "$@"
`

interface Machine {
  readonly userId: number
  /** The words that run a line of the shell in the clone. */
  wordsFor(line: string): string[]
}

async function machineWith(version: string, userId = ROOT_ID): Promise<Machine> {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-old-node-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  chmodSync(folder, 0o755)
  mkdirSync(`${folder}/empty`)
  execFileSync('micromamba', ['create', '-qy', '-p', `${folder}/node`, '-c', 'conda-forge', `nodejs=${version}`])
  const clone = await makeRepository(`${folder}/home`, 'clone')
  execFileSync('chown', ['-R', String(userId), `${folder}/home`])

  const hiding = ['unshare', '--mount', 'sh', '-c', WITHOUT_LIBATOMIC, 'sh', `${folder}/empty`]
  const login = ['setpriv', `--reuid=${userId}`, `--regid=${userId}`, '--clear-groups']
  const ofTestRunner = Object.keys(process.env).filter((name) =>
    /^(npm_(?!config_registry)|NODE_(COMPILE|PATH|ENV))/.test(name),
  )
  // Root keeps its home, whose cache saves the downloads.
  const home = userId === ROOT_ID ? homedir() : `${folder}/home`
  const variables = [
    ...ofTestRunner.map((name) => `--unset=${name}`),
    `HOME=${home}`,
    `PATH=${clone}/bin:${folder}/node/bin:/usr/bin:/bin`,
  ]
  return {
    userId,
    wordsFor: (line) => [...hiding, ...login, 'env', `--chdir=${clone}`, ...variables, 'sh', '-c', line],
  }
}

/** Returns what the line has printed. It must succeed. */
async function type(machine: Machine, line: string): Promise<string> {
  const [program = '', ...args] = machine.wordsFor(line)
  const { code, text } = await watch(spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })).ended
  expect(code, `${line}\n${text}`).toBe(0)
  return text
}

async function followReadme(machine: Machine): Promise<void> {
  const demo = await type(machine, 'npm start')
  expect(demo).toContain('Killed the leader')
  expect(demo).not.toContain('Could not')

  const tests = await type(machine, 'npm test -- test/work/results/histogram.test.ts')
  expect(tests).not.toMatch(/Installing|npm warn/i)
  expect(await type(machine, 'git status --porcelain')).toBe('')
  // The library is really missing.
  expect(await type(machine, '! node_modules/node/bin/node --version')).toContain('libatomic')

  // This network has no registry.
  await using hosts = await SshHosts.create(1)
  execFileSync('chown', [String(machine.userId), '.', 'key', 't'], { cwd: hosts.folder })
  const load = 'paceline load /tmp stat --count 4 --duration 1s --io-rate 20 --hosts h1'
  const { code, text } = await hosts.start(machine.wordsFor(`PATH=${hosts.folder}/bin:$PATH ${load}`), []).ended
  expect(code, text).toBe(0)
}

describe.skipIf(whyNoSsh() !== null || !hasMicromamba)('a fresh clone', { timeout: 900_000 }, () => {
  it('works with Node 12.16, which has no ES modules', async () => {
    await followReadme(await machineWith('12.16'))
  })

  it.for(['12.22', '16'])('works with Node %s', { tags: ['soak'] }, async (version) => {
    await followReadme(await machineWith(version))
  })

  it("works with Node 18, for a user who isn't root", { tags: ['soak'] }, async () => {
    await followReadme(await machineWith('18', NOBODY_ID))
  })

  it('works with Node 20, after two setups at once and an update', { tags: ['soak'] }, async () => {
    const machine = await machineWith('20')
    const outputs = await Promise.all([type(machine, 'npm run setup'), type(machine, 'node scripts/setup.js')])
    expect(outputs.filter((text) => text.includes('Installing dependencies'))).toHaveLength(1)

    expect(await type(machine, 'touch package-lock.json && npm run setup')).toContain('Installing dependencies')
    await followReadme(machine)
  })
})
