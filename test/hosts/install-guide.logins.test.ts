/**
 * Each way to install Paceline is followed as the manual has it, and then runs a plan. test/e2e/release.test.ts has the container image.
 * @module-tag soak
 */

import { mkdirSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { shellLines } from '../docs/pages.ts'
import { hasMicromamba, type Machine, machineWith, type } from './old-machine.ts'
import { whyNoSsh } from './ssh-hosts.ts'

const LOAD = 'paceline load . write read --size 1m --duration 1s --io-rate 20'
/** The shell of a user who has left the clone, and has neither its `bin` nor the cache of another test. */
const ELSEWHERE = 'cd .. && PATH=${PATH#*:} && export PACELINE_HOME=$PWD/cache'

const guide = ['install-it', 'as-one-file', 'as-a-package-or-a-container-image'].flatMap((anchor) =>
  shellLines(`docs/guide/getting-started.md#${anchor}`),
)
const followed = new Set<string>()

/** Returns the guide's lines from the one that begins with `first` to the one that begins with `last`. */
function linesOf(first: string, last: string): string {
  const [from, to] = [first, last].map((start) => guide.findIndex((line) => line.startsWith(start)))
  const lines = guide.slice(from, (to ?? 0) + 1)
  expect(lines.length).toBeGreaterThan(1)

  for (const line of lines) followed.add(line)
  return lines.join(' && ')
}

/** Returns a line that gives the shell a `sudo`, and a /usr/local/bin of its own. */
function withOwnPrograms({ folder }: Machine): string {
  mkdirSync(`${folder}/programs`, { recursive: true })
  writeFileSync(`${folder}/programs/sudo`, '#!/bin/sh\nexec "$@"\n', { mode: 0o755 })
  return `mount --bind ${folder}/programs /usr/local/bin && PATH=$PATH:/usr/local/bin`
}

async function fromClone(machine: Machine): Promise<void> {
  const lines = linesOf('npm run setup', 'export PATH')
  expect(await type(machine, `PATH=\${PATH#*:} && ${lines} && cd .. && ${LOAD}`)).toMatch(/^PASSED/m)
}

async function asOneFile(machine: Machine): Promise<void> {
  const lines = linesOf('npm run build:executable', 'sudo install')
  const text = await type(machine, `${withOwnPrograms(machine)} && ${lines} && ${ELSEWHERE} && ${LOAD}`)
  expect(text).toMatch(/^PASSED/m)
}

async function asPackage(machine: Machine, isOld: boolean): Promise<void> {
  await type(machine, linesOf('npm run release', 'npm install --global'))

  if (isOld) {
    const refusal = await type(machine, `${ELSEWHERE} && ! paceline --version`)
    const [, advice] = /Run "(.*)" once/.exec(refusal) ?? []
    expect(advice, refusal).toBeDefined()
    await type(machine, `${ELSEWHERE} && ${advice}`)
  }
  expect(await type(machine, `${ELSEWHERE} && ${LOAD}`)).toMatch(/^PASSED/m)

  const onDeno = shellLines('docs/reference/library.md').find((line) => line.includes('npm root'))
  const text = await type(machine, `PATH=$PATH:$PWD/node_modules/deno && ${ELSEWHERE} && ${onDeno} --json`)
  expect(text).toMatch(/"runtime": ?"deno/i)
}

describe.skipIf(whyNoSsh() !== null || !hasMicromamba)('the ways to install', { timeout: 1_800_000 }, () => {
  it.for([
    { version: '20', isOld: true },
    { version: '26', isOld: false },
  ])('all run a plan on Node $version', async ({ version, isOld }) => {
    const machine = await machineWith(version)
    await fromClone(machine)
    await asOneFile(machine)
    await asPackage(machine, isOld)

    expect(guide.filter((line) => !followed.has(line))).toEqual([expect.stringMatching(/^podman build/)])
  })
})
