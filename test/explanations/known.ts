/** Real runs on a bucket and a host whose limits are known. */

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect } from 'vitest'
import type { RunSummary, StageSummary } from '../../src/criteria/mod.ts'
import { BUSY } from '../bucket/answers.ts'
import { Bucket, CREDENTIALS } from '../bucket/bucket.ts'
import { Slots } from '../bucket/faults.ts'
import { isBookkeeping } from '../bucket/request.ts'
import { onCleanup } from '../cleanups.ts'
import { Cluster } from '../e2e/cluster.ts'
import { hideClouds } from '../io/stores/store-servers.ts'

export const TARGET = 's3://bucket/dir/'

export interface KnownBucket {
  /** How long it serves a request for an object of the load. A function gets the number of the request. */
  readonly ms: number | ((count: number) => number)
  /** It serves this many at once, and the others wait in one queue. Default: no limit. */
  readonly slots?: number
  /** Instead of queueing a request, it answers "busy". */
  readonly refuses?: boolean
  readonly hasVersions?: boolean
  /** It denies four gets of d/ or puts to new/, this far apart, and serves all others. */
  readonly deniesEveryMs?: number
}

/** Default: 8 idle CPUs. */
export interface KnownHost {
  readonly cpus?: number
  /** The CPUs that an agent may use. */
  readonly usable?: number
  /** Of the usable CPUs, 0..1. */
  readonly busy?: number
  /** A quota that is always used up, in CPUs. */
  readonly quota?: number
  /** Each request occupies its thread for this long. */
  readonly requestMs?: number
  /** Its eth0 and eth1 are cards with this speed. */
  readonly linkMbps?: number
}

export interface Ran {
  readonly summary: RunSummary
  /** All that the terminal shows, in one line. */
  readonly printed: string
  /** The last iteration of the first measured stage, apart from an audit. */
  readonly load: StageSummary
  /** Its successful operations per second. */
  readonly rate: number
  readonly codes: readonly string[]
}

/** Returns its port. */
export async function startKnownBucket(known: KnownBucket): Promise<number> {
  hideClouds()
  const { ms, slots = 1000, refuses = false, hasVersions = false, deniesEveryMs } = known
  const queue = new Slots(slots)
  let count = 0
  let [deniedAt, denials] = [Number.NEGATIVE_INFINITY, 0]

  const bucket = await Bucket.start({ hasVersions })
  onCleanup(() => bucket.close())
  bucket.faultOf = ({ op, key, method, url }) => {
    const isDeniable = /^(GET .*\/d|PUT .*\/new)\/[^?]+$/.test(`${method} ${url}`)
    if (isDeniable && deniesEveryMs !== undefined && denials < 4 && performance.now() >= deniedAt + deniesEveryMs) {
      deniedAt = performance.now()
      denials++
      return 'denied'
    }

    const isRead = op === 'get' || op === 'stat'
    if (isBookkeeping(key) || !(isRead || op === 'put')) return null
    return refuses && isRead && queue.areBusy ? BUSY.s3 : queue.use(typeof ms === 'number' ? ms : ms(++count))
  }
  return Number(new URL(bucket.endpoint).port)
}

/** Returns the variables with which a command's agents believe in this host. `port`: that of the bucket. */
export function knownEnv(host: KnownHost, port: number, address = '127.0.0.1'): Record<string, string> {
  return {
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    AWS_ENDPOINT_URL: `http://${address}:${port}`,
    NODE_OPTIONS: `--require ${JSON.stringify(fileURLToPath(new URL('known-host.cjs', import.meta.url)))}`,
    PACELINE_TEST_HOST: JSON.stringify({ ...host, port }),
  }
}

/** Runs a command of Paceline. `plan` is the text of plan.yaml. */
export async function runKnown(line: string, bucket: KnownBucket, host: KnownHost = {}, plan = ''): Promise<Ran> {
  const env = knownEnv(host, await startKnownBucket(bucket))
  await using cluster = await Cluster.create()
  await writeFile(path.join(cluster.folder, 'plan.yaml'), plan)

  const program = cluster.command([...line.split(' '), '--out', 'submitter'], { env })
  await program.ended
  const printed = `${program.stderr}\n${program.stdout}`.replace(/\s+/g, ' ')
  const summary = (await cluster.summary().catch(() => expect.fail(printed))) as unknown as RunSummary

  const measured = summary.stages.filter(({ sequence }) => summary.answers[0]?.sequences.includes(sequence))
  const load = measured.findLast(({ ops }) => ops.length > 0) ?? measured.at(-1) ?? expect.fail(printed)
  const rate = load.ops.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0)
  return { summary, printed, load, rate, codes: load.causes.map(({ code }) => code) }
}

/** Runs `paceline load` with gets of four objects, and these further flags. */
export function loadGets(flags: string, bucket: KnownBucket, host: KnownHost = {}): Promise<Ran> {
  return runKnown(`load ${TARGET} get --size 1k --count 4 --duration 3s ${flags}`, bucket, host)
}

/** Runs a plan of gets, whose stage has these further keys. It may count its operations, and any number of them may fail. */
export function runGets(keys: string, bucket: KnownBucket, host: KnownHost = {}, agents = 1): Promise<Ran> {
  const type = keys.includes('expected_tasks') ? 'hybrid' : 'execute'
  const plan = `target: ${TARGET}
prepare: { ensure_objects: [{ base_uri: d/, count: 4, size: 1KiB }] }
workload: [{ op: get, path: "d/*" }]
error_handling: { max_error_share: 1, measure_throttling: true }
stages: [{ name: fill, type: prepare }, { name: get, type: ${type}, ${keys} }]`
  return runKnown(`run plan.yaml --agents ${agents}`, bucket, host, plan)
}

/** The mocks allow about four times the rate after each advice, so twice the rate leaves room for a starved machine. */
export function expectFaster(after: Ran, before: Ran): void {
  expect(after.rate, after.printed).toBeGreaterThan(2 * before.rate)
}
