/** Agents are killed in the middle of a stage. The results are compared with the log of the reference storage. */

import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { mountFolder } from '../../bench/calibration/storage/folder.ts'
import { now, type Served, Service } from '../../bench/calibration/storage/service.ts'
import type { Behavior } from '../../bench/calibration/storage/timetable.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { isRoot } from '../io/helpers.ts'
import { hasFio } from '../io/kinds/fio/fio-program.ts'
import { Cluster, hasDeno, type Program, type Runtime } from './cluster.ts'

const THREE = ['a', 'b', 'c']
const WAIT_MS = 90_000
/** A lost process may take this much of its work with it. */
const LOST_MS = 2000
const OBJECTS = { count: 10, bytes: 4096 }
const ROLLING = 'type: majority, rejoin: 2m'
const ROLLING_SECONDS = 25

interface Trial {
  readonly barrier: string
  /** The keys of the stage, for this folder. */
  stage(folder: string): string
  readonly behavior: Behavior
  readonly runtime?: Runtime
  readonly isOnFiles?: boolean
  /** The first agent is killed this long after the first operation. */
  readonly killAtMs: number
  readonly signal?: NodeJS.Signals
}

/** Kills the leader. With `rejoin`, all agents are replaced in turn. */
async function runAndKill({
  barrier,
  stage,
  behavior,
  runtime = 'node',
  isOnFiles = false,
  killAtMs,
  signal = 'SIGKILL',
}: Trial) {
  const cluster = await Cluster.create()
  const service = new Service(behavior)
  const programs: Program[] = []
  const unmount = isOnFiles ? await mountFolder(service, `${cluster.folder}/data`) : null
  onTestFinished(async () => {
    for (const program of programs) program.kill('SIGKILL')
    await unmount?.()
    await cluster[Symbol.asyncDispose]()
  })

  // Each process has a gateway of its own, so that the log says whose work an operation is.
  const start = async (name: string) => {
    const { endpoint, port, close } = await startBucket(service)
    onTestFinished(close)
    const env = { ...BUCKET_ENVIRONMENT, AWS_ENDPOINT_URL: endpoint }
    const program = cluster.start(name, { runtime, env, args: ['--allow', 's3://bucket/'] })
    programs.push(program)
    const isOwn = ({ via, key }: Served): boolean => (isOnFiles ? key === `of-${name}` : via === port)
    return { name, program, isOwn }
  }
  const untilAll = (event: string) =>
    cluster.until(event, () => THREE.every((name) => cluster.of(event, name).length > 0), WAIT_MS)

  const formers = await Promise.all(THREE.map(start))
  await cluster.met(THREE, WAIT_MS)
  const plan = `
target: ${isOnFiles ? cluster.target : 's3://bucket/'}
barrier: { ${barrier} }
distributed: { agents: [${THREE.map((id) => `{ id: ${id}, env: { OWN: ${id} } }`)}] }
stages:
  - { type: custom, command: sh, args: [-c, 'until test -e ${cluster.folder}/go; do sleep 0.1; done'] }
  - { name: load, ${stage(`${cluster.folder}/data`)} }
`
  const submit = await cluster.submit(plan, ['--agents', '3'])
  await untilAll('stage.started')
  const leader = cluster.leader()
  const isRolling = barrier === ROLLING
  if (isRolling) {
    // On a busy machine, the start of a successor could outlast the stage.
    await Promise.all(THREE.map(start))
    await untilAll('plan.running')
  }
  await writeFile(`${cluster.folder}/go`, '')

  const ageMs = (): number => now() - (service.log[0]?.arrivedAt ?? now())
  await vi.waitFor(() => expect(ageMs(), submit.stderr).toBeGreaterThan(killAtMs), WAIT_MS)
  const mayBeLost: ((served: Served) => boolean)[] = []
  const victims = formers.toSorted((a, b) => Number(b.name === leader) - Number(a.name === leader))
  for (const { name, program, isOwn } of victims.slice(0, isRolling ? 3 : 1)) {
    const killedAt = now()
    program.kill(signal)
    mayBeLost.push((served) => isOwn(served) && served.endedAt > killedAt - LOST_MS)
    if (isRolling) await cluster.until(`${name} is back`, () => cluster.of('plan.accepted', name).length === 2, WAIT_MS)
  }

  await submit.ended
  await service.drain()
  const summary = (await cluster.summary()) as unknown as RunSummary
  const load = summary.stages.find(({ name }) => name === 'load')
  if (load === undefined) throw new Error(`The stage has no results: ${submit.stderr}`)
  const counted = load.ops.reduce((sum, { count }) => sum + count, 0)

  // An abort cancels one request of each lane, which the storage may still answer.
  const cancelled = load.outcome === 'aborted' ? 2 * LANES : 0
  const sure = service.log.filter((served) => !mayBeLost.some((isLost) => isLost(served)))
  expect(counted).toBeGreaterThanOrEqual(sure.length - cancelled)
  expect(counted).toBeLessThanOrEqual(service.log.length)
  expect(load.agents.map(({ name }) => name).sort()).toEqual(THREE)

  const secondsOf = (log: readonly Served[]): number => ((log.at(-1)?.endedAt ?? 0) - (log[0]?.arrivedAt ?? 0)) / 1000
  expect(load.seconds).toBeGreaterThan(secondsOf(sure) - 1)
  if (isRolling) expect(Math.abs(load.seconds - ROLLING_SECONDS)).toBeLessThan(1)
  expect(load.seconds).toBeLessThan(secondsOf(service.log) + 1)
  return Object.fromEntries(summary.checks.map(({ name, result }) => [name, result]))
}

/** The storage pauses for 3 s before the first kill. After a rolling restart, only lost processes have seen that. */
const PAUSING = { ms: 20, pauses: [{ atMs: 2000, ms: 3000 }], objects: OBJECTS }
const LIMITS = 'expect: { pause_below: 2s, max_below: 2s, p50_below: 2s, errors_below: 1% }'
const LANES = 4

const gets = (seconds: number) => (): string =>
  `type: execute, duration: ${seconds}s, concurrency: ${LANES}, io_rate: 30, ${LIMITS}, workload: [{ op: get, path: "data/*", weight: 1 }]`

const fio =
  (seconds: number) =>
  (folder: string): string => {
    const job = `[reader]\nfilename=${folder}/of-\${OWN}\nsize=64k\nfallocate=none\nrw=randread\ndirect=1\nrate_iops=20\ntime_based\nruntime=${seconds}\n`
    return `type: fio, job: ${JSON.stringify(job)}, ${LIMITS}`
  }

describe.each([
  { name: 'a workload', stageFor: gets, isOnFiles: false },
  { name: 'a fio job', stageFor: fio, isOnFiles: true },
])('$name', ({ stageFor, isOnFiles }) => {
  const trial = { behavior: { ...PAUSING, only: '^get ' }, killAtMs: 8000, isOnFiles }
  const itHere = it.skipIf(isOnFiles && !(hasFio && isRoot && existsSync('/dev/fuse')))

  itHere.each(['all_or_nothing', 'majority', 'best_effort'])(
    'keeps the work of a killed agent under %s',
    async (policy) => {
      const checks = await runAndKill({ ...trial, barrier: `type: ${policy}`, stage: stageFor(12) })

      expect(checks).toMatchObject({ pause_below: 'broken', max_below: 'broken' })
      // Limits can't hold for a stage that was aborted.
      const met = policy === 'all_or_nothing' ? 'unchecked' : 'held'
      expect(checks).toMatchObject({ p50_below: met, errors_below: met })
    },
    240_000,
  )

  itHere.each(['SIGKILL', 'SIGTERM'] as const)(
    'keeps the work of all agents through a rolling restart with %s',
    async (signal) => {
      const checks = await runAndKill({ ...trial, signal, barrier: ROLLING, stage: stageFor(ROLLING_SECONDS) })

      expect(checks).toMatchObject({
        pause_below: 'broken',
        max_below: 'broken',
        p50_below: 'held',
        errors_below: 'held',
        in_step: 'held',
        complete: 'held',
      })
    },
    240_000,
  )
})

it.skipIf(!hasDeno)(
  'a healthy storage meets its limits although an agent on Deno is killed',
  async () => {
    const behavior = { ms: 20, objects: OBJECTS }
    const checks = await runAndKill({
      barrier: 'type: majority',
      stage: gets(8),
      behavior,
      runtime: 'deno',
      killAtMs: 5000,
    })

    expect(checks).toMatchObject({ pause_below: 'held', max_below: 'held', p50_below: 'held', errors_below: 'held' })
  },
  240_000,
)
