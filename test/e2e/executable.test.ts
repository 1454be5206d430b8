/** The executable is all that a host needs, besides a C library. */

import { spawnSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildExecutable } from './executable.ts'

const LIBRARIES = ['libc.so.6', 'libm.so.6', 'libdl.so.2', 'libpthread.so.0', 'librt.so.1', 'libresolv.so.2']
const LOADERS = ['/lib64/ld-linux-x86-64.so.2', '/lib/ld-linux-aarch64.so.1']
const BUILDS_MS = 600_000
const ONE_BLOCK = ['read', '--size', '4k', '--block-size', '4k', '--once', '--concurrency', '1']

/** `$1`: the root folder, others: a command in it. Its mounts end with the command. */
const ENTER = 'mount -t proc proc "$1/proc" && mount --rbind /dev "$1/dev" && exec chroot "$@"'

const LOCK_HOME = 'mount --bind -o ro "$1/.cache" "$1/.cache"'

function whyNot(): string | null {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    return 'entering another root folder needs Linux and root'
  const { status, stderr } = spawnSync('unshare', ['--mount', 'true'], { encoding: 'utf8' })
  return status === 0 ? null : `no mounts of its own: ${stderr}`
}

const skipped = whyNot()
if (skipped !== null) process.stderr.write(`The executable is not tested in an empty root folder: ${skipped}\n`)

describe.skipIf(skipped !== null)('in a root folder with nothing but glibc', () => {
  let folder: string
  beforeAll(() => {
    const executable = buildExecutable()
    // Beside the executable, so that it needs no copy.
    folder = mkdtempSync(path.join(path.dirname(executable), 'root-'))
    for (const name of ['proc', 'dev', 'tmp']) mkdirSync(path.join(folder, name))
    for (const loader of LOADERS.filter((file) => existsSync(file))) copy(loader)
    const libraries = `/lib/${process.arch === 'x64' ? 'x86_64' : 'aarch64'}-linux-gnu`
    for (const name of LIBRARIES) copy(path.join(libraries, name))
    linkSync(executable, path.join(folder, 'paceline'))
  }, BUILDS_MS)
  afterAll(() => folder !== undefined && rmSync(folder, { recursive: true, force: true }))

  const copy = (file: string) => {
    mkdirSync(path.join(folder, path.dirname(file)), { recursive: true })
    copyFileSync(file, path.join(folder, file))
  }
  const enterWith = (script: string, args: readonly string[]) =>
    spawnSync('unshare', ['--mount', 'sh', '-c', script, 'sh', folder, '/paceline', ...args], {
      env: { HOME: '/' },
      encoding: 'utf8',
    })
  const paceline = (...args: string[]) => enterWith(ENTER, args)

  it('says its version, and keeps the two versions that were used last', () => {
    const cache = path.join(folder, '.cache', 'paceline')
    const others = ['a', 'b', 'c', 'd'].map((letter) => letter.repeat(32))
    for (const [at, name] of others.entries()) {
      mkdirSync(path.join(cache, name), { recursive: true, mode: 0o700 })
      writeFileSync(path.join(cache, name, 'start.cjs'), '')
      utimesSync(path.join(cache, name), 1000 + at, 1000 + at)
    }
    const { stdout, stderr } = paceline('--version')
    expect(stdout, stderr).toMatch(/^\d+\.\d+\.\d+ \(commit [0-9a-f]+, Node \d+\.\d+\.\d+\)\n$/)
    const kept = readdirSync(cache)
    expect(kept).toHaveLength(3)
    expect(others.filter((name) => kept.includes(name))).toEqual(others.slice(2))
  })

  it('has the plans of accept', () => {
    const { stdout, stderr } = paceline('accept', '--list')
    expect(stdout, stderr).toContain('examples/requirements/etcd.yaml')
  })

  it('runs the quickstart and writes its report', () => {
    const { status, stdout, stderr } = paceline('run', '--out', '/results')
    expect(status, stdout + stderr).toBe(0)
    const [name = ''] = readdirSync(path.join(folder, 'results'))
    const results = path.join(folder, 'results', name)
    expect(JSON.parse(readFileSync(path.join(results, 'summary.json'), 'utf8')).status).toBe('completed')
    expect(readFileSync(path.join(results, 'report.html'), 'utf8')).toContain('uPlot')
  })

  it.each([
    { home: 'writable', script: ENTER, place: '.cache' },
    { home: 'read-only', script: `${LOCK_HOME} && ${ENTER}`, place: 'tmp' },
  ])('keeps the compiled code of the command, its agent and its threads in a $home home', ({ script, place }) => {
    paceline('--version')
    const { status, stdout, stderr } = enterWith(script, ['load', 'file:///tmp', ...ONE_BLOCK, '--out', '/loads'])
    expect(status, stdout + stderr).toBe(0)

    const names = readdirSync(path.join(folder, place), { recursive: true }).join('\n')
    for (const kept of [/\/main\.js\S*\.command\./, /\/main\.js\S*\.agent\./, /\/lanes\.js\S*\.agent\./])
      expect(names).toMatch(kept)
  })
})
