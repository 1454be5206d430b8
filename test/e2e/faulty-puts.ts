/** Runs lines of `paceline load` on a bucket or a folder that doesn't keep all that is put. */

import { existsSync, globSync, mkdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import path from 'node:path'
import type { RunSummary } from '../../src/cli/mod.ts'
import { success } from '../bucket/answers.ts'
import { BUCKET_ENVIRONMENT, Bucket } from '../bucket/bucket.ts'
import { isBookkeeping } from '../bucket/request.ts'
import { Cluster } from './cluster.ts'

export const FAULTS = ['drop', 'shorten', 'zero'] as const
export type Fault = (typeof FAULTS)[number]

/** The size of all objects. */
const BYTES = 8192

export interface Storage {
  /** What happens to each `every`th new object. */
  readonly fault?: Fault
  readonly every?: number
  /** What an earlier run has left in the bucket, by key. */
  readonly before?: Readonly<Record<string, Buffer>>
  /** Sees each request to a bucket first. True if it has answered. */
  readonly intercept?: (request: IncomingMessage, response: ServerResponse, bucket: Bucket) => boolean | undefined
}

export interface Outcome {
  readonly code: number | null
  readonly summary: RunSummary
  /** The codes of the causes of `no_loss` and `no_corruption`. */
  readonly codes: string[]
  readonly left: string[]
  /** What the command has told the user. */
  readonly said: string
  /** Of a bucket: the method and the URL of each request. */
  readonly requests: string[]
}

export function isData({ url = '' }: IncomingMessage): boolean {
  return /\/(obj_|prepared-)[^?]*$/.test(url)
}

export function loadOnBucket(line: string, storage: Storage = {}): Promise<Outcome> {
  return onBucket(storage, (cluster, endpoint) => load(cluster, `s3://bucket ${line} --endpoint ${endpoint}`))
}

/** Runs a plan with these stages and other `keys` on two agents. */
export function runOnBucket(stages: readonly object[], storage: Storage = {}, keys: object = {}): Promise<Outcome> {
  return onBucket(storage, (cluster, endpoint) => {
    const file = path.join(cluster.folder, 'plan.yaml')
    writeFileSync(file, JSON.stringify({ target: 's3://bucket/', stages, ...keys }))
    return command(cluster, ['run', file, '--agents', '2', '--endpoint', endpoint])
  })
}

type Ran = Omit<Outcome, 'left' | 'requests'>

async function onBucket(
  { fault, every = 1, intercept, before = {} }: Storage,
  run: (cluster: Cluster, endpoint: string) => Promise<Ran>,
): Promise<Outcome> {
  await using bucket = await Bucket.start()
  for (const [key, body] of Object.entries(before)) bucket.store(key, body)

  let puts = 0
  bucket.faultOf = ({ op, key, body }, serve) => {
    if (fault === undefined || op !== 'put' || isBookkeeping(key) || ++puts % every !== 0) return null
    if (fault === 'drop') return success('', { etag: '"0"' })
    return serve({ body: fault === 'zero' ? Buffer.alloc(body.length) : body.subarray(0, body.length / 2) })
  }

  const requests: string[] = []
  bucket.intercept = (request, response) => {
    requests.push(`${request.method} ${request.url}`)
    return intercept?.(request, response, bucket)
  }

  await using cluster = await Cluster.create()
  return { ...(await run(cluster, bucket.endpoint)), left: bucket.names(), requests }
}

/** A timer damages the files soon after they are complete. The start of the next phase leaves it time for the last ones. */
export async function loadOnFolder(line: string, { fault, every = 1 }: Storage = {}): Promise<Outcome> {
  await using cluster = await Cluster.create()
  const folder = path.join(cluster.folder, 'data')
  mkdirSync(folder, { recursive: true })

  const seen = new Set<string>()
  const damageNew = (): void => {
    for (const file of globSync(`${folder}/**/{obj_,prepared-}*`)) {
      if (seen.has(file) || statSync(file, { throwIfNoEntry: false })?.size !== BYTES) continue
      if (seen.add(file).size % every !== 0 || !existsSync(file)) continue

      if (fault === 'drop') rmSync(file, { force: true })
      if (fault === 'shorten') truncateSync(file, BYTES / 2)
      if (fault === 'zero') writeFileSync(file, Buffer.alloc(BYTES), { flag: 'r+' })
    }
  }
  const timer = setInterval(damageNew, 5)
  try {
    return { ...(await load(cluster, `${folder} ${line}`)), left: globSync(`${folder}/**/obj_*`), requests: [] }
  } finally {
    clearInterval(timer)
  }
}

function load(cluster: Cluster, line: string): Promise<Ran> {
  return command(cluster, ['load', ...line.split(' '), '--size', `${BYTES}`])
}

async function command(cluster: Cluster, words: readonly string[]): Promise<Ran> {
  const program = cluster.command([...words, '--json'], { env: BUCKET_ENVIRONMENT })
  const { code } = await program.ended
  if (program.stdout === '') throw new Error(program.stderr)

  const { summary }: { summary: RunSummary } = JSON.parse(program.stdout)
  const checks = summary.checks.filter(({ name }) => name === 'no_loss' || name === 'no_corruption')
  const codes = [...new Set(checks.flatMap(({ causes }) => causes.map((cause) => cause.code)))]
  return { code, summary, codes, said: program.stderr }
}
