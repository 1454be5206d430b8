/** Made-up logs for replays. Each function writes a file for one job, and returns its path. */

import { CAPTURE_HEADER } from '../../src/work/kinds/replay/captured-rows.ts'
import { mix32 } from '../../src/work/random.ts'
import type { Site } from './site.ts'

const OPERATIONS_PER_SECOND = 10_000
const BEGAN_AT = Date.parse('2026-03-04T12:00:00Z')

/** An operation log in which each operation has its own object of 4 KiB. */
export function writeLog(site: Site, op: 'GET' | 'PUT', count: number, uriOf: (at: number) => string): string {
  const timeOf = (at: number): string => new Date(BEGAN_AT + (1000 * at) / OPERATIONS_PER_SECOND).toISOString()
  const rows = Array.from({ length: count }, (_, at) => `${op},${uriOf(at)},4096,${timeOf(at)}\n`)
  return site.write('log.csv', `op,file,bytes,start\n${rows.join('')}`)
}

const CAPTURED_BLOCKS = 2048

/** The log of a program that reads `count` blocks of 4 KiB all over one file. */
export function writeCapture(site: Site, count: number): string {
  const call = { thread: 0, pause: 0, took: 1, handle: 0 }
  const read = (at: number) => ({
    ...call,
    op: 'read',
    offset: 4096 * (mix32(at) & (CAPTURED_BLOCKS - 1)),
    bytes: 4096,
  })
  const rows = [
    { op: 'had', file: 'data', bytes: 4096 * CAPTURED_BLOCKS },
    { ...call, op: 'open', file: 'data', how: ['read'] },
    ...Array.from({ length: count }, (_, at) => read(at)),
  ]
  return site.write('app.log', [CAPTURE_HEADER, ...rows.map((row) => JSON.stringify(row)), ''].join('\n'))
}

const TURNS_OF_CONVERSATION = 20
const CONVERSATIONS_AT_ONCE = 50

/** A trace of a KV cache. Each request repeats the blocks of its conversation so far, and adds one. So it has about ten reads for each write. */
export function writeTrace(site: Site, requests: number): string {
  const conversations: number[][] = Array.from({ length: CONVERSATIONS_AT_ONCE }, () => [])
  const lines = Array.from({ length: requests }, (_, at) => {
    const blocks = conversations[at % CONVERSATIONS_AT_ONCE] ?? []
    if (blocks.length === TURNS_OF_CONVERSATION) blocks.length = 0
    blocks.push(at)
    return `${JSON.stringify({ timestamp: at, hash_ids: blocks })}\n`
  })
  return site.write('trace.jsonl', lines.join(''))
}
