/**
 * The files of a release: each is installed outside the checkout and runs the quickstart.
 * @module-tag soak
 */

import { spawnSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { expectCompleted } from './outputs.ts'
import { IN_TURN } from './quickstart.ts'

const root = path.resolve(import.meta.dirname ?? 'test/e2e', '../..')
const OWN = `linux-${process.arch}`
/** Numbers of CPUs in ELF files. */
const MACHINES = { 'linux-x64': 62, 'linux-arm64': 183 }

let folder: string
let artifacts: string

function run(command: string, args: readonly string[], { cwd = folder, env = {} } = {}): string {
  const PATH = `${path.dirname(process.execPath)}:${process.env.PATH}`
  const { status, stdout, stderr } = spawnSync(command, args, {
    cwd,
    env: { ...process.env, PATH, ...env },
    encoding: 'utf8',
  })
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${status}: ${stdout}${stderr}`)
  return stdout
}

beforeAll(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'paceline-release-'))
  // A checkout of its own, because npm changes package.json while it packs.
  const checkout = path.join(folder, 'checkout')
  for (const file of run('git', ['ls-files', '-z'], { cwd: root }).split('\0').filter(Boolean)) {
    cpSync(path.join(root, file), path.join(checkout, file))
  }
  symlinkSync(path.join(root, 'node_modules'), path.join(checkout, 'node_modules'))
  run(process.execPath, ['scripts/release.js'], { cwd: checkout })
  artifacts = path.join(folder, 'artifacts')
  cpSync(path.join(checkout, 'artifacts'), artifacts, { recursive: true })
  rmSync(checkout, { recursive: true })
}, 600_000)
afterAll(() => rmSync(folder, { recursive: true, force: true }))

function runsQuickstart(program: string, env: Record<string, string>): void {
  const [flock, ...words] = IN_TURN
  expectCompleted(run(flock, [...words, program, 'run', '--out', 'results'], { env }))
}

it('the checksums are right, and name every file', () => {
  const checked = run('sha256sum', ['--check', 'SHA256SUMS'], { cwd: artifacts })
  const names = [
    'Containerfile',
    expect.stringMatching(/^paceline-[\d.]+\.tgz$/),
    'paceline-linux-arm64',
    'paceline-linux-x64',
  ]
  expect(checked.trim().replaceAll(': OK', '').split('\n').sort()).toEqual(names)
})

it('the package', () => {
  const place = path.join(folder, 'global')
  const [tarball = ''] = globSync(path.join(artifacts, '*.tgz'))
  const install = ['install', '--no-audit', '--no-fund', '--global', '--prefix', place, tarball]

  // npm warns about settings that it doesn't know. So it gets none from this machine, except for the registry.
  const registry = run('npm', ['config', 'get', 'registry']).trim()
  const unset = Object.keys(process.env).flatMap((name) => (/^npm_/i.test(name) ? ['-u', name] : []))
  const npm = ['npm', '--userconfig', path.join(folder, 'no-npmrc'), '--registry', registry]
  expect(run('sh', ['-c', 'env "$@" 2>&1', 'sh', ...unset, ...npm, ...install])).not.toContain('warn')
  runsQuickstart(path.join(place, 'bin/paceline'), {})
}, 600_000)

it('the program for this machine', () => {
  runsQuickstart(path.join(artifacts, `paceline-${OWN}`), { PACELINE_HOME: path.join(folder, 'unpacked') })
})

it.each(Object.entries(MACHINES))('the program for %s is complete', (platform, machine) => {
  const program = readFileSync(path.join(artifacts, `paceline-${platform}`))
  // The trailer: place and number of the parts; see scripts/launcher.
  const trailer = program.subarray(-96)
  expect(trailer.subarray(80).toString()).toBe('paceline-parts-2')
  const [list, count] = [Number(trailer.readBigUInt64LE(0)), Number(trailer.readBigUInt64LE(8))]
  const parts = Array.from({ length: count }, (_, at) => {
    const part = program.subarray(list + at * 216, list + (at + 1) * 216)
    const start = Number(part.readBigUInt64LE(200))
    const name = part.subarray(0, part.indexOf(0)).toString()
    return { name, content: program.subarray(start, start + Number(part.readBigUInt64LE(208))) }
  })
  const binaries = parts.filter(({ content }) => content.subarray(0, 4).equals(Buffer.from('\x7fELF')))
  const libraries = ['libatomic.so.1', 'libgcc_s.so.1', 'libstdc++.so.6'].map((name) => `lib/${name}`)
  const names = [`dist/io/native/${platform}.node`, ...libraries, 'paceline']
  expect(binaries.map(({ name }) => name)).toEqual(names)
  for (const content of [program, ...binaries.map((part) => part.content)])
    expect(content.readUInt16LE(18)).toBe(machine)
})

it('the context for the image has what the commands of its Containerfile use', () => {
  const text = readFileSync(path.join(artifacts, 'Containerfile'), 'utf8').replace(/\\\n/g, '')
  const [, from = '', to = ''] = /^COPY (\S+) (\S+)$/m.exec(text) ?? []
  const [, home = ''] = /^ENV PACELINE_HOME=(\S+)$/m.exec(text) ?? []
  const [, command = ''] = /^RUN (.*)$/m.exec(text) ?? []
  const image = path.join(folder, 'image')
  for (const place of [to, 'usr/local/bin', path.dirname(home)]) mkdirSync(path.join(image, place), { recursive: true })
  for (const name of globSync(from, { cwd: artifacts })) cpSync(path.join(artifacts, name), path.join(image, to, name))
  const env = { PATH: `${image}/usr/local/bin:${process.env.PATH}`, PACELINE_HOME: path.join(image, home) }
  run('sh', ['-c', command.replaceAll(/\/(?=usr\/local|opt)/g, `${image}/`)], { env })
  runsQuickstart('paceline', env)
})
