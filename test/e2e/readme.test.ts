/** Every command of the README and the guide for one machine works as it stands, in its order, with less work. */

import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { root } from '../docs/pages.ts'
import { readmeLocalLines, readmePath, readmePlan } from '../docs/readme.ts'
import { Cluster, Program } from './cluster.ts'
import { IN_TURN } from './quickstart.ts'

const JOB = '[read]\nrw=randread\nsize=1m\nruntime=1\ntime_based\n'
/** `npm start` begins with the setup, `npm test` would run tests inside a test, and each command gets the PATH. */
const NOT_TYPED = ['npm run setup', 'npm test', readmePath]
const all = readmeLocalLines.filter((line) => !NOT_TYPED.includes(line))
/** These choose a place in the temp folder. */
const inTemp = all.filter((line) => line === 'npm start' || line.includes('job.fio'))

it('npm start includes the setup', () => {
  const { scripts } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'))
  expect(scripts.start.split(' && ')[0]).toBe(scripts.setup)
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
    // A checkout whose results are removed with this test.
    const [checkout, bench, own, programs] = [made('checkout'), made('bench'), made('temp'), made('programs')]
    const parts = readdirSync(root).filter((name) => !['results', 'paceline', '.git'].includes(name))
    for (const name of parts) symlinkSync(path.join(root, name), path.join(checkout, name))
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
    const resultsOfPlan: string[] = []
    expect(commands.length).toBeGreaterThanOrEqual(least)
    for (const command of commands) {
      const typed = command
        .replace(/^paceline profile \S+/, '$& --time 8s --size 256MiB')
        .replace(/^paceline load .*/, '$& --duration 1s --size 16m')
        .replace('/mnt/bench', bench)
        .replace('OLDER', resultsOfPlan.at(0) ?? '')
        .replace('NEWER', resultsOfPlan.at(-1) ?? '')
        .replace(/\b9464$/, '0')
      const turn = command === 'npm start' ? IN_TURN : []
      const program = new Program([...turn, 'sh', '-c', `${readmePath}\n${typed}`], { cwd: checkout, env })
      const { code } = await program.ended
      const text = `${typed}\n${program.stdout}${program.stderr}`
      // A busy machine may have no step within the latency limit.
      expect(command.includes('run load.yaml') ? [0, 7] : [0], text).toContain(code)
      if (command === 'npm start') {
        const lastScreen = program.stdout.split('\n').slice(-24).join('\n')
        expect(lastScreen).toMatch(/total of 3 agents.*\nKilled the leader .* took over /s)
        expect(lastScreen).not.toContain('the work of 2')
      }
      if (command.includes('run failover')) expect(text).toContain('none lost')
      if (command.includes('run plan.yaml')) resultsOfPlan.push(/^results: (\S+)/m.exec(text)?.[1] ?? '')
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
