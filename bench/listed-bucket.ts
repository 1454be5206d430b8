/** Runs listing-server.ts in a process of its own, so that its CPU time and memory are in no figure. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import process from 'node:process'
import { createInterface } from 'node:readline'

/** What the server was asked so far. `listed` and `deleted` are objects. */
export interface Counts {
  requests: number
  puts: number
  listed: number
  deleted: number
}

export interface ListedKeys {
  readonly count: number
  readonly prefix: string
  readonly suffix?: string
}

/** While `use` runs, `s3://bucket/` at its endpoint has these keys. */
export async function withListedBucket<T>(
  { count, prefix, suffix = '' }: ListedKeys,
  use: (endpoint: string) => Promise<T>,
): Promise<T> {
  const script = path.join(import.meta.dirname, 'listing-server.ts')
  const server = spawn(process.execPath, [...process.execArgv, script, String(count), prefix, suffix], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exited = once(server, 'exit')

  try {
    const [port] = await once(createInterface(server.stdout), 'line')
    Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'nobody', AWS_SECRET_ACCESS_KEY: 'nothing' })
    return await use(`http://127.0.0.1:${port}`)
  } finally {
    server.kill()
    await exited
  }
}

export async function countsAt(endpoint: string): Promise<Counts> {
  return (await (await fetch(`${endpoint}/counts`)).json()) as Counts
}
