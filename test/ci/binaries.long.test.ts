/** The committed binaries are what the pinned toolchain makes of their sources, byte for byte. */

import { type SpawnSyncReturns, spawnSync } from 'node:child_process'
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { root } from '../docs/pages.ts'
import { tempFolder } from '../io/helpers.ts'

const { toolchainProblem, fetchMusl, MUSL_FOLDER } = await import(path.join(root, 'scripts/toolchain.js'))

const problem: string | null = toolchainProblem()
if (problem !== null) {
  if (process.env.CI === 'true') throw new Error(problem)
  process.stderr.write(`${problem}\nThe binaries aren't compared.\n`)
}

/** The part that compiles fastest. */
const SMALL_PART = 'scripts/libatomic'
const SMALL_BINARY = `${SMALL_PART}/linux-arm64/libatomic.so.1`

/** The copy has another path and other file times, so a build that depends on them fails. */
function copyWith(...more: readonly string[]): string {
  const copy = tempFolder()
  for (const name of ['package.json', 'scripts', ...more]) {
    cpSync(path.join(root, name), path.join(copy, name), { recursive: true, dereference: true })
  }
  return copy
}

function check(copy: string, names: readonly string[], variables = {}): SpawnSyncReturns<string> {
  const env = { ...process.env, ...variables }
  return spawnSync(process.execPath, ['scripts/native.js', '--check', ...names], { cwd: copy, env, encoding: 'utf8' })
}

/** Found by their contents, so that a binary which the build doesn't know is noticed. */
function shippedBinaries(): string[] {
  return ['bin', 'docs', 'examples', 'scripts', 'src']
    .flatMap((folder) => readdirSync(path.join(root, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => path.join(entry.parentPath, entry.name))
    .filter((file) => readFileSync(file, 'latin1').startsWith('\x7fELF'))
    .map((file) => path.relative(root, file))
}

describe.skipIf(problem !== null)('with the pinned toolchain', () => {
  it('every binary is rebuilt exactly, in another folder and with other variables', () => {
    fetchMusl()
    const copy = copyWith('src/io/native', 'node_modules/node-api-headers', MUSL_FOLDER)

    const { status, stdout, stderr } = check(copy, [], { LD_RUN_PATH: copy })

    expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
    const expected = shippedBinaries().map((name) => `${name}: identical`)
    expect(stdout.trim().split('\n').sort()).toEqual(expected.sort())
  })

  it('a changed byte fails, and the check leaves the file as it is', () => {
    const copy = copyWith()
    const file = path.join(copy, SMALL_BINARY)
    const changed = readFileSync(file)
    const middle = changed.length >> 1
    changed.writeUInt8(changed.readUInt8(middle) ^ 1, middle)
    writeFileSync(file, changed)

    expect(check(copy, [SMALL_PART])).toMatchObject({
      status: 1,
      stdout: `${SMALL_PART}/linux-x64/libatomic.so.1: identical\n${SMALL_BINARY}: DIFFERS\n`,
    })
    expect(readFileSync(file).equals(changed)).toBe(true)
  })

  it('a missing binary fails', () => {
    const copy = copyWith()
    rmSync(path.join(copy, SMALL_BINARY))

    expect(check(copy, [SMALL_PART, 'linux-arm64'])).toMatchObject({ status: 1, stdout: `${SMALL_BINARY}: DIFFERS\n` })
  })
})

it('the check refuses another toolchain, and names the versions', () => {
  const programs = tempFolder()
  const standIn = '#!/bin/sh\necho Status: install ok installed\necho Version: 99.1-1\n'
  writeFileSync(path.join(programs, 'dpkg-query'), standIn, { mode: 0o755 })

  expect(check(copyWith(), [SMALL_PART], { PATH: programs })).toMatchObject({
    status: 1,
    stdout: '',
    stderr: expect.stringMatching(/gcc.*: needs \S+, found 99\.1-1/),
  })
})
