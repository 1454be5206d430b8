/** The runs that the README and the guide show. A page names one with `<!-- recorded: NAME -->` above a block of text. */

import { globSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Behavior } from '../../../bench/calibration/storage/timetable.ts'
import { launch } from '../../e2e/browser.ts'
import { buildExecutable } from '../../e2e/executable.ts'
import { diagnoseWith, FAULTS } from '../../hosts/faults.ts'
import { root, shellLines } from '../pages.ts'
import { fiveNodesLines, savedPlan } from '../readme.ts'
import type { Demo } from './demo.ts'

export interface Recording {
  /** Returns the whole output. */
  run(demo: Demo): Promise<string>
  /** What the pages say about this run. An output without it changes no page. */
  readonly shows: RegExp
  /** The paragraphs of the excerpt. */
  readonly paragraphs: readonly RegExp[]
}

const MESH = 'docs/guide/mesh.md'
const PASSED = /^PASSED /m
const ACCEPTED = /^ACCEPTED /m
const HEADLINES = /size x depth/
const CHECKS = /^ +[✓✗] /m
const RECORD_ROWS = /^ +requirement +limit/m

export const RECORDINGS: Readonly<Record<string, Recording>> = {
  first: {
    run: (demo) => demo.paceline('load', demo.disk(), 'get', '--size', '64k', '--concurrency', '1,16'),
    shows: PASSED,
    paragraphs: [HEADLINES, PASSED],
  },
  quickstart: {
    run: (demo) => demo.paceline('run', path.join(root, 'examples/quickstart.yaml'), '--kill', 'leader@mixed'),
    shows: PASSED,
    paragraphs: [HEADLINES, /^Killed the leader/m, PASSED],
  },
  'in-step': {
    run: (demo) =>
      demo.shell(`${shellLines(`${MESH}#three-agents-in-step`).join()} 2>&1 | grep '^barrier . .* released'`),
    shows: /(.* for agent-3\n){5}/,
    paragraphs: [/^barrier /],
  },
  takeover: {
    run: recordTakeover,
    shows: /barrier 2 .* for d\n[\s\S]*became leader[\s\S]*barrier 3 .* without/,
    paragraphs: [/became leader/],
  },
  'open-barrier': {
    run: recordOpenBarrier,
    shows: /4 of 5 ready, waiting for d/,
    paragraphs: [/leader: /],
  },
  profile: {
    run: (demo) => demo.paceline('profile', demo.disk(), '--time', '24s'),
    shows: PASSED,
    paragraphs: [HEADLINES, PASSED],
  },
  load: {
    run: (demo) => demo.paceline('load', demo.disk(), 'randread', '--block-size', '4k', '--concurrency', '1,8,64'),
    shows: PASSED,
    paragraphs: [HEADLINES, PASSED],
  },
  curve: {
    run: (demo) => runOnReference(demo, 'load.yaml', { ms: 10, slots: 16 }),
    shows: /at io_rate 1000 per agent[\s\S]*^PASSED /m,
    paragraphs: [/<- best/, CHECKS, PASSED],
  },
  neighbour: {
    async run(demo) {
      const endpoint = await demo.referenceBucket({ ms: 10, putMs: 100, slots: 8 })
      const main = `load s3://bucket get --size 64k --count 100 --io-rate 100 --endpoint ${endpoint}`
      return await demo.paceline(...main.split(' '), '--beside', 'put --size 256k --io-rate 20,120')
    },
    shows: /^phase .* p99 against alone[\s\S]*The neighbour only reached/m,
    paragraphs: [/^phase .* p99 against alone/m, /The neighbour only reached/],
  },
  diagnosis: {
    run: diagnoseSlowPath,
    shows: /^path /m,
    paragraphs: [/^ +large reads .* together/m, /^path /m],
  },
  failover: {
    run: failOver,
    shows: PASSED,
    paragraphs: [HEADLINES, CHECKS, PASSED],
  },
  'kept-promises': {
    run: async (demo) => demo.paceline('check', 's3://bench/', '--endpoint', await demo.minio()),
    shows: PASSED,
    paragraphs: [CHECKS, PASSED],
  },
  'broken-promise': {
    run: (demo) =>
      demo.paceline('check', ...demo.mounts(), '--promises', 'exclusive_create,range_lock', '--duration', '5s'),
    shows: /range_lock is broken/,
    paragraphs: [CHECKS, /^NOT MET /m],
  },
  etcd: {
    run: (demo) => demo.paceline('accept', demo.disk(), '--for', 'etcd'),
    shows: ACCEPTED,
    paragraphs: [RECORD_ROWS, ACCEPTED],
  },
  contract: {
    run: (demo) =>
      demo.paceline('accept', demo.disk(), '--for', demo.save('contract.yaml', savedPlan('contract.yaml'))),
    shows: /\(1\) It wasn't tested between different hosts or mounts/,
    paragraphs: [RECORD_ROWS, /^ +\(1\) /m, /^NOT ACCEPTED /m],
  },
  'three-agents': {
    run: (demo) => runOnReference(demo, 'plan.yaml', { ms: 20, bytesPerSecond: 200 * 2 ** 20 }, '--agents', '3'),
    shows: PASSED,
    paragraphs: [HEADLINES, PASSED],
  },
  objects: {
    async run(demo) {
      const endpoint = await demo.referenceBucket({ ms: 10, putMs: 30 })
      return await demo.paceline(
        ...`load s3://bucket put get --size 64k --concurrency 4 --endpoint ${endpoint}`.split(' '),
      )
    },
    shows: PASSED,
    paragraphs: [/^phase +size/m, PASSED],
  },
  large: {
    run: (demo) => demo.paceline('validate', demo.save('large.yaml', savedPlan('large.yaml')), '--agents', '8'),
    shows: /^memory: /m,
    paragraphs: [/^memory: /m],
  },
  groups: { run: compareGroups, shows: /^"new" is .* faster/m, paragraphs: [/95 % interval/, /^"new" is .* faster/m] },
  study: { run: compareSweeps, shows: /^"new" is (?!.*doubtful).* faster/ms, paragraphs: [] },
  trend: {
    run: (demo) => compareRuns(demo, [100, 100, 130, 130]),
    shows: /^Slower since/m,
    paragraphs: [/^Slower since/m],
  },
}

/** The log of a node that is neither late nor killed, from stage 2 to the start of stage 4. */
async function recordTakeover(demo: Demo): Promise<string> {
  const log = await demo.shell(...fiveNodesLines, 'wait', 'cat $(grep -L -e --kill -e --slow *.log | head -1)')
  const lines = log.split('\n').filter((line) => /^\d{4}-/.test(line))
  const [first, last] = ['stage 2 prepare started', 'stage 4 write started'].map((words) =>
    lines.findIndex((line) => line.endsWith(words)),
  )
  return lines
    .map((line) => line.replace(/^\S+ /, ''))
    .slice(first, (last ?? 0) + 1)
    .join('\n')
}

async function recordOpenBarrier(demo: Demo): Promise<string> {
  const [nodes = '', submit] = fiveNodesLines
  const untilOpen = "until grep -qs '(prepare): 4 of 5' a.log; do sleep 0.1; done"
  const status = 'paceline status --run-id mesh | head -3'
  return await demo.shell(nodes.replace('=3s', '=8s'), `${submit} > /dev/null &`, untilOpen, status, 'wait')
}

/** Runs a plan of the guide on the reference storage, with at most 200 objects and for at most 10 s. */
async function runOnReference(demo: Demo, name: string, behavior: Behavior, ...flags: string[]): Promise<string> {
  const plan = savedPlan(name)
    .replace(/^target: .*/m, 'target: s3://bucket/')
    .replace(/^duration: \d\ds/m, 'duration: 10s')
    .replace('count: 1000', 'count: 200')

  const endpoint = await demo.referenceBucket(behavior)
  return await demo.paceline('run', demo.save(name, plan), '--endpoint', endpoint, ...flags)
}

/** `answersMs`: the time that the storage takes for a get, in each run. */
async function compareRuns(demo: Demo, answersMs: readonly number[]): Promise<string> {
  for (const [at, ms] of answersMs.entries()) {
    // Each run has a server with another port. The label makes them one group, as one server would.
    const names = ['--run-id', `night-${at + 1}`, '--label', 'nightly']
    await runOnReference(demo, 'bench.yaml', { ms, putMs: 0 }, ...names)
  }

  return await demo.paceline('report', '--compare', ...globSync('results/night-*', { cwd: demo.folder }))
}

async function compareGroups(demo: Demo): Promise<string> {
  const endpoints = {
    old: await demo.referenceBucket({ ms: 130, putMs: 0 }),
    new: await demo.referenceBucket({ ms: 100, putMs: 0 }),
  }
  const load = ['load', 's3://bucket', 'get', '--size', '64KiB', '--count', '100', '--duration', '5s']

  for (let round = 0; round < 3; round += 1) {
    for (const [label, endpoint] of Object.entries(endpoints))
      await demo.paceline(...load, '--endpoint', endpoint, '--label', label)
  }
  const output = await demo.paceline('report', '--compare', ...globSync('results/*', { cwd: demo.folder }))

  await using browser = await launch()
  const page = await browser.newPage({ viewport: { width: 1240, height: 452 } })
  await page.goto(pathToFileURL(path.join(demo.folder, 'compare.html')).href)
  await page.locator('.bars').first().waitFor()
  await page.screenshot({ path: path.join(root, 'docs/pictures/compare.png') })
  return output
}

/** The README's lines, on two buckets that differ in their time and in the number of requests that they serve at once. */
async function compareSweeps(demo: Demo): Promise<string> {
  const behaviors = { old: { ms: 50, slots: 8 }, new: { ms: 40, slots: 16 } }
  const load = 'load s3://bucket get --size 64k --concurrency 1,2,4,8,16,32 --count 64 --duration 4s --out study'

  for (const [label, behavior] of Object.entries(behaviors)) {
    const endpoint = await demo.referenceBucket({ ...behavior, putMs: 0 })
    await demo.paceline(...load.split(' '), '--endpoint', endpoint, '--label', label)
  }
  const output = await demo.paceline('report', '--compare', 'study')

  await using browser = await launch()
  const page = await browser.newPage({ viewport: { width: 960, height: 900 } })
  await page.goto(pathToFileURL(path.join(demo.folder, 'compare.html')).href)
  const [saved] = await Promise.all([page.waitForEvent('download'), page.locator('.curve .save').first().click()])
  await saved.saveAs(path.join(root, 'docs/pictures/study.png'))
  return output
}

async function diagnoseSlowPath(): Promise<string> {
  const fault = FAULTS.find(({ name }) => name === 'path')
  if (fault === undefined) throw new Error('test/hosts/faults.ts has no fault "path"')

  return (await diagnoseWith(fault, buildExecutable(), [])).text
}

async function failOver(demo: Demo): Promise<string> {
  const output = await demo.paceline('run', path.join(root, 'examples/failover.yaml'), '--agents', '3')

  const report = /^PASSED +(\S+)/m.exec(output)?.[1]
  if (report !== undefined) await takePictures(path.join(demo.folder, report))
  return output
}

async function takePictures(report: string): Promise<void> {
  await using browser = await launch()
  const page = await browser.newPage({ viewport: { width: 1240, height: 900 } })
  await page.goto(pathToFileURL(report).href)

  const chart = page.locator('.chart').first()
  await chart.locator('canvas').waitFor()
  await page.screenshot({ path: path.join(root, 'docs/pictures/report.png') })
  await chart.screenshot({ path: path.join(root, 'docs/pictures/failover.png') })
}
