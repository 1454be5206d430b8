/** Every command of the README and the guide for one machine works as it stands, in its order, with less work. */

import { globSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { shellWord } from '../../src/shared/width.ts'
import { root } from '../docs/pages.ts'
import { fiveNodesLines, readmeDemoLines, readmeLocalLines, readmePath, readmePlan } from '../docs/readme.ts'
import { Cluster, Program } from './cluster.ts'
import { IN_TURN } from './quickstart.ts'
import { inTerminal, screenOf } from './terminal.ts'

const JOB = '[read]\nrw=randread\nsize=1m\nruntime=1\ntime_based\n'
/** `npm test` would run tests inside a test, and each command gets the PATH. */
const NOT_TYPED = ['npm test', readmePath]
const all = readmeLocalLines.filter((line) => !NOT_TYPED.includes(line))
/** These choose a place in the temp folder. */
const inTemp = all.filter((line) => line === 'npm start' || line.includes('job.fio'))

/** A checkout whose results and logs are removed with its test. */
function checkoutIn(folder: string): string {
  const checkout = path.join(folder, 'checkout')
  mkdirSync(checkout)
  const parts = readdirSync(root).filter((name) => !/^(results|paceline|\.git|.*\.(log|csv|html))$/.test(name))
  for (const name of parts) symlinkSync(path.join(root, name), path.join(checkout, name))
  return checkout
}

/** Types the lines into one shell in a terminal, with the cluster's run ID, and waits for the nodes that they start. */
async function typeInto(cluster: Cluster, checkout: string, typed: readonly string[]): Promise<Program> {
  const lines = typed.map((line) => line.replace(/--run-id \w+/, `--run-id ${cluster.runId}`))
  const script = [readmePath, ...lines, 'wait'].join('\n')
  const env = { ...process.env, PATH: `${path.dirname(process.execPath)}:${process.env.PATH}` }

  // `timeout` gives the shell its own process group, so that a failure ends the nodes too.
  const file = path.join(cluster.folder, 'demo.sh')
  writeFileSync(file, `trap '[ $? = 0 ] || kill 0' EXIT\n${script}`)
  const program = new Program(inTerminal(`timeout 280 sh -e ${shellWord(file)} < /dev/null`), { cwd: checkout, env })
  expect((await program.ended).code, program.stdout + program.stderr).toBe(0)
  return program
}

it("the guide's five nodes wait for one, and replace their leader", async () => {
  await using cluster = await Cluster.create()
  const checkout = checkoutIn(cluster.folder)
  const [nodes = '', submit] = fiveNodesLines
  await typeInto(cluster, checkout, [nodes, `${submit} --set target="$PWD/paceline/mesh"`])

  const logs = globSync(path.join(checkout, '?.log')).map((file) => readFileSync(file, 'utf8'))
  const story = /barrier 2 .* for d\n[\s\S]*became leader[\s\S]*barrier 3 .* 4 of 5 ready[\s\S]*plan 1 completed/
  expect(
    logs.filter((log) => story.test(log)),
    logs.join('\n'),
  ).toHaveLength(4)
}, 300_000)

it("the README's three nodes finish their plan without the one that is killed", async () => {
  await using cluster = await Cluster.create()
  const checkout = checkoutIn(cluster.folder)
  const program = await typeInto(cluster, checkout, readmeDemoLines)

  expect(program.stdout).toContain('The decision logs in this result folder and the 3 beside it agree')
  expect(program.stdout).toMatch(/barrier 4 \(write\) released by [ac] .* without b \(killed\)/)
  // The announcement before the start has three paths, which take more lines in a deep folder.
  const screen = screenOf(program.stdout)
  expect(
    screen.length - screen.findIndex((line) => line.startsWith('Started')) + 7,
    program.stdout,
  ).toBeLessThanOrEqual(24)

  const summaries = globSync(path.join(checkout, 'results/*/summary.json'))
  expect(summaries, 'of a, c and the submitter').toHaveLength(3)
  for (const file of summaries) {
    const { status, stages, machines } = await readSummary(path.dirname(file))
    expect(status).toBe('completed')
    expect(stages.find(({ name }) => name === 'write')?.counted).toEqual(['a', 'b', 'c'])
    expect(stages.at(-1)?.counted).toEqual(['a', 'c'])
    expect(machines.find(({ name }) => name === 'c')?.runtime).toMatch(/^deno/i)
  }
}, 300_000)

it('npm start includes the setup', () => {
  const { scripts } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'))
  expect(scripts.start.split(' && ')[0]).toBe(`${scripts.setup} --to-run`)
})

it.each([
  { temp: 'the usual temp folder', commands: all, least: 11 },
  { temp: 'another temp folder', commands: inTemp, least: 2 },
])(
  'the commands of the README and the guide work with $temp',
  async ({ temp, commands, least }) => {
    await using cluster = await Cluster.create()
    const made = (name: string) => {
      mkdirSync(path.join(cluster.folder, name))
      return path.join(cluster.folder, name)
    }
    const checkout = checkoutIn(cluster.folder)
    const [bench, own, programs] = [made('bench'), made('temp'), made('programs')]
    for (const name of ['plan.yaml', 'load.yaml', 'failover.yaml'] as const) {
      writeFileSync(path.join(checkout, name), readmePlan(bench, name))
    }
    writeFileSync(path.join(checkout, 'job.fio'), JOB)
    // The failover test has no server to restart here.
    writeFileSync(path.join(programs, 'ssh'), '#!/bin/sh\nexit 0\n', { mode: 0o755 })
    const env = {
      ...process.env,
      PATH: [programs, path.dirname(process.execPath), path.join(root, 'node_modules/.bin'), process.env.PATH].join(
        ':',
      ),
      ...(temp === 'another temp folder' ? { TMPDIR: own } : {}),
    }
    expect(commands.length).toBeGreaterThanOrEqual(least)
    for (const command of commands) {
      const typed = command
        .replace(/^paceline profile \S+/, '$& --time 8s --size 256MiB')
        .replace(
          /^paceline load .*/,
          (line) => `${line} --duration 1s ${/ put /.test(line) ? '--io-rate 50' : '--count 50'}`,
        )
        .replace(/\/mnt\/(bench|old|new)/, bench)
        .replace('duration=5s', 'duration=500ms')
        .replace(/\b9464$/, '0')
      const turn = command === 'npm start' ? IN_TURN : []
      const program = new Program([...turn, 'sh', '-c', `${readmePath}\n${typed}`], { cwd: checkout, env })
      const { code } = await program.ended
      const text = `${typed}\n${program.stdout}${program.stderr}`
      // A busy machine may have no step within the latency limit.
      expect(/run load.yaml|--io-rate/.test(command) ? [0, 7] : [0], text).toContain(code)
      if (command === 'npm start') {
        const lastScreen = program.stdout.split('\n').slice(-24).join('\n')
        expect(lastScreen).toMatch(/total of 3 agents.*\nKilled the leader .* took over /s)
        expect(lastScreen).not.toContain('the work of 2')
      }
      if (command.includes('run failover')) expect(text).toContain('none lost')
      if (command.includes('--compare')) expect(text).toMatch(/ old\b.* new\b.* change /)
    }
    const left = readdirSync(bench, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    expect(left.map(({ name }) => name)).toEqual([])
  },
  600_000,
)

it('a profile works without any flag', { tags: ['soak'] }, async () => {
  await using cluster = await Cluster.create()
  const program = cluster.command(['profile', 'data'])
  expect((await program.ended).code, program.stdout + program.stderr).toBe(0)
  expect(readdirSync(path.join(cluster.folder, 'data'))).toEqual([])
})
