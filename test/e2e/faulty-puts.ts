/** Runs lines of `paceline load` on a bucket or a folder that doesn't keep all that is put. */

import { once } from 'node:events'
import { existsSync, globSync, mkdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { answerAsBucket, BUCKET_ENVIRONMENT } from '../../bench/calibration/storage/bucket.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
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
  readonly intercept?: (request: IncomingMessage, response: ServerResponse, service: Service) => boolean | undefined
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
  const service = new Service({ ms: 0 })
  const { objects } = service
  const keep = objects.set.bind(objects)
  for (const [key, body] of Object.entries(before)) keep(key, body)
  let puts = 0
  objects.set = (key, body) => {
    if (fault === undefined || key.includes('.paceline') || ++puts % every !== 0) return keep(key, body)
    if (fault === 'drop') return objects
    return keep(key, fault === 'zero' ? Buffer.alloc(body.length) : body.subarray(0, body.length / 2))
  }

  const requests: string[] = []
  const answer = answerAsBucket(service)
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`)
    if (intercept?.(request, response, service) !== true) answer(request, response)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  try {
    await using cluster = await Cluster.create()
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const ran = await run(cluster, endpoint)
    return { ...ran, left: [...objects.keys()], requests }
  } finally {
    server.close().closeAllConnections()
  }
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
