/**
 * Makes samples by running released commits. It needs the history of the repository, npm and fio.
 *
 *   node test/released/results/make.ts                      those that are missing
 *   node test/released/results/make.ts COMMIT [NAME...]     these again
 */

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, globSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { startFauxqs } from 'fauxqs'
import { stringify } from 'yaml'
import { isBefore, RELEASES, type Release, type Sample, samplesOf, saveSamples, unpack } from './samples.ts'
import { BUCKET, PLACE, type Scenario, scenariosOf } from './scenarios.ts'
import { withoutMachine } from './without-machine.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))

/** The checkout stays for the next call. */
function checkOut(release: Release): string {
  const dir = path.join(os.tmpdir(), 'paceline-releases', release)
  if (existsSync(path.join(dir, 'node_modules/.package-lock.json'))) return dir

  mkdirSync(dir, { recursive: true })
  execFileSync('git', ['archive', '--output', path.join(dir, 'sources.tar'), release], { cwd: root })
  execFileSync('tar', ['xf', 'sources.tar'], { cwd: dir })
  execFileSync('npm', ['run', 'setup'], { cwd: dir })
  return dir
}

/** Returns what the command printed. Many scenarios are meant to fail, so the exit code says nothing. */
async function run(release: Release, scenario: Scenario): Promise<string> {
  const { command = ['run', 'plan.yaml', '--run-id', 'sample'], flags = [], agents = 2 } = scenario
  const checkout = checkOut(release)
  const server = await startFauxqs({ port: 0, logger: false })
  server.createBucket(BUCKET)

  const env = {
    PATH: process.env.PATH,
    HOME: PLACE,
    AWS_ENDPOINT_URL: `http://127.0.0.1:${server.port}`,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'sample',
    AWS_SECRET_ACCESS_KEY: 'sample',
    AWS_EC2_METADATA_DISABLED: 'true',
  }
  const args = [...command, ...flags, '--agents', `${agents}`, '--out', 'results']
  // The first releases didn't allow what the plan names.
  if (isBefore(release, '14a31d5')) args.push('--allow', `file://${PLACE}/`, '--allow', `s3://${BUCKET}/`)
  if (isBefore(release, '14a31d5') && scenario.plan !== undefined) args.push('--allow-exec')

  const child = spawn(process.execPath, [path.join(checkout, 'bin/paceline.js'), ...args], { cwd: PLACE, env })
  const output: Buffer[] = []
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => output.push(chunk))

  await once(child, 'close')
  await server.stop()
  return Buffer.concat(output).toString()
}

/** Leaves out the page, and the logs of events and operations: no result is made from them. */
function pack(dir: string): Sample {
  const names = globSync('**/*.*', { cwd: dir }).filter((name) => !/\.(html|zst)$|events[.\d]*\.jsonl$/.test(name))
  const read = (name: string): string => readFileSync(path.join(dir, name), 'utf8')
  return Object.fromEntries(names.sort().map((name) => [name, read(name)]))
}

/** The first releases need a `workload` at the top, and those from e5441bd4 on refuse one that no stage runs. */
function planFor(release: Release, plan: object = {}): object {
  const { workload, ...rest } = plan as { workload?: unknown; distributed?: { stages: Record<string, unknown>[] } }
  const isRun = rest.distributed?.stages.some((one) => /^(execute|hybrid)$/.test(`${one.type}`) && !('workload' in one))
  return isRun || isBefore(release, 'e5441bd4') ? plan : rest
}

async function sampleOf(release: Release, scenario: Scenario): Promise<Sample> {
  // This fails if the folder exists, so that only our own is removed.
  mkdirSync(PLACE)
  try {
    mkdirSync(path.join(PLACE, 'data'))
    unpack(
      { ...scenario.files, 'plan.yaml': stringify(planFor(release, scenario.plan), { aliasDuplicateObjects: false }) },
      PLACE,
    )

    const output = await run(release, scenario)
    const summary = globSync(`${PLACE}/results/*/summary.json`).sort().at(-1)
    if (summary === undefined) throw new Error(`it wrote no results:\n${output}`)
    return withoutMachine(pack(path.dirname(summary)))
  } finally {
    rmSync(PLACE, { recursive: true })
  }
}

async function make(release: Release, scenarios: readonly Scenario[]): Promise<void> {
  const samples = samplesOf(release)
  for (const scenario of scenarios) {
    try {
      const sample = await sampleOf(release, scenario)
      const { status, verdict = '', reason } = JSON.parse(sample['summary.json'] ?? '')
      samples[scenario.name] = sample
      process.stdout.write(`${release} ${scenario.name}: ${status} ${verdict} ${reason}\n`)
    } catch (error) {
      process.stderr.write(`${release} ${scenario.name}: ${error}\n`)
      process.exitCode = 1
    }
  }
  if (scenarios.length > 0) saveSamples(release, samples)
}

const [commit, ...names] = process.argv.slice(2)
const releases = RELEASES.filter((release) => commit === undefined || release === commit)
if (releases.length === 0) throw new Error(`${commit} is not a release: name one of ${RELEASES.join(', ')}`)

for (const release of releases) {
  const kept = commit === undefined ? samplesOf(release) : {}
  const named = scenariosOf(release).filter(({ name }) => names.length === 0 || names.includes(name))
  await make(
    release,
    named.filter(({ name }) => !(name in kept)),
  )
}
