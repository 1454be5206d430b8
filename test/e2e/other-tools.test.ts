/** Each line of the guide's page "From other tools", and each plan in examples/other-tools, does the work of the other tool. Only the amounts are smaller. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { pacelineArguments, read, root } from '../docs/pages.ts'
import { Cluster } from './cluster.ts'
import { expectPassed } from './outputs.ts'
import { startGateway } from './tenant-gateway.ts'

const CREDENTIALS = { AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret' }

const jobs = read('docs/guide/other-tools.md')
  .split(/^### /m)
  .filter((section) => /^paceline /m.test(section))
  .map((section) => ({
    title: section.slice(0, section.indexOf('\n')),
    lines: section.replaceAll('\\\n', '').match(/^paceline load .*/gm) ?? [],
  }))

/** The comments at the top of a plan name its job on the page, and its command. */
const examples = readdirSync(path.join(root, 'examples/other-tools'))
  .map((name) => read(`examples/other-tools/${name}`))
  .map((plan) => ({
    title: /^# The job "(.*?)"/.exec(plan)?.[1] ?? '',
    plan,
    command: /^# Command: (.*)/m.exec(plan)?.[1] ?? '',
  }))

/** Each GiB becomes 4 MiB, and each phase has 40 files or folders. */
function small(plan: string): string {
  return plan
    .replace('size: 100GiB', 'size: 1GiB')
    .replace(/size: (\d)GiB/, (_, count) => `size: ${4 * count}MiB`)
    .replace(/duration: \d+s/g, 'duration: 1s')
    .replace(/count: \d{3,}/, 'count: 20')
    .replaceAll('expected_tasks: 10000', 'expected_tasks: 40')
    .replace(/(?<!block_)size: 1MiB/g, 'size: 1KiB')
}

const some = expect.toSatisfy((count: number) => count > 0)
const phases = (...ops: string[]): object[] => ops.map((op) => ({ [op]: 40 }))

/** The number of operations in each measured iteration. */
const COUNTS: Readonly<Record<string, readonly object[]>> = {
  'warp get': [{ get: some }],
  'warp put': [{ put: some }],
  'warp put with large objects': [{ put: some }],
  'warp mixed': [{ get: some, stat: some, put: some, delete: some }],
  'warp list': [{ list: some }],
  'elbencho with large files': [{ write: 4 }, { read: 4 }, { read: some }],
  'elbencho with many files': phases('put', 'stat', 'get', 'delete'),
  'IOR with a file for each rank': [{ write: 16 }, { read: 16 }],
  'IOR with one shared file': [{ write: 16 }, { read: 16 }],
  'IOR with a deadline': [{ write: some }, { read: some }],
  'mdtest with folders and files': phases('mkdir', 'stat', 'rename', 'rmdir', 'put', 'stat', 'get', 'delete'),
}

it('each job of the page has its counts here', () => {
  expect(jobs.map(({ title }) => title)).toEqual(Object.keys(COUNTS))
})

it.for(examples)('$title', { timeout: 180_000 }, async ({ title, plan, command }) => {
  expect(parsePlan(plan).notices).toEqual([])

  await using cluster = await Cluster.create()
  await using gateway = await startGateway()
  const mount = path.join(cluster.folder, 'bench')
  mkdirSync(mount)
  const args = pacelineArguments(command.replace('http://127.0.0.1:9000', gateway.endpoint)) ?? []
  const copy = path.join(cluster.folder, args[1] ?? '')
  mkdirSync(path.dirname(copy), { recursive: true })
  writeFileSync(copy, small(plan).replaceAll('/mnt/bench', mount))

  const program = cluster.command(args, { env: CREDENTIALS })
  expect((await program.ended).code, program.stdout + program.stderr).toBe(0)

  const [, folder = ''] = /(\S+)report\.html$/m.exec(program.stdout) ?? []
  const summary: RunSummary = JSON.parse(readFileSync(path.resolve(cluster.folder, folder, 'summary.json'), 'utf8'))
  const loads = summary.stages.filter(({ type }) => type === 'execute' || type === 'hybrid')
  expectPassed(summary, ['reached_storage'])
  expect(loads.map(({ ops }) => Object.fromEntries(ops.map(({ op, count }) => [op, count])))).toEqual(COUNTS[title])

  expect(await gateway.keysIn('bench')).toEqual([])
  expect(readdirSync(mount, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())).toEqual([])
})

function smallLine(line: string): string {
  return line
    .replace(/--size (\d)g/, (_, count) => `--size ${4 * count}m`)
    .replace(/--duration \d+s/, '--duration 1s')
    .replace(/--count \d{3,}/, '--count 40')
    .replace(/--size (1|128)m/, '--size 1k')
    .replace('--endpoint', '--set create_bucket=true --endpoint')
}

it.for(jobs.filter(({ lines }) => lines.length > 0))('$title, as a line', async ({ title, lines }) => {
  await using cluster = await Cluster.create()
  await using gateway = await startGateway()
  const mount = path.join(cluster.folder, 'data')

  const loads: RunSummary['stages'] = []
  for (const line of lines) {
    const typed = smallLine(line).replace('http://127.0.0.1:9000', gateway.endpoint).replace('/mnt/bench', mount)
    const program = cluster.command(pacelineArguments(`${typed} --json`) ?? [], { env: CREDENTIALS })
    expect((await program.ended).code, program.stderr).toBe(0)

    const summary: RunSummary = JSON.parse(program.stdout).summary
    expectPassed(summary, ['reached_storage'])
    loads.push(...summary.stages.filter(({ type }) => type === 'execute' || type === 'hybrid'))
  }

  expect(loads.map(({ ops }) => Object.fromEntries(ops.map(({ op, count }) => [op, count])))).toEqual(COUNTS[title])
  expect([...(await gateway.keysIn('bench')), ...readdirSync(mount)]).toEqual([])
})
