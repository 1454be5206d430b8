/** Reads from a host's packets, without asking Paceline, how long its requests took and when the network lost its messages. */

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import path from 'node:path'
import type { Host, HostNetwork } from '../netns.ts'
import type { Span } from './spans.ts'

/** A TCP segment. One without bytes opens a connection. */
export interface Segment {
  /** Unix time, ms. */
  readonly at: number
  readonly source: string
  readonly sourcePort: number
  readonly target: string
  readonly targetPort: number
  readonly sequence: number
  readonly bytes: number
  readonly namesLock: boolean
}

export interface Request extends Span {
  /** It reads or renews a lock file. An agent does that beside its load, and also without one. */
  readonly isOfLock?: true
}

/**
 * Begins to capture a host's traffic, and returns a function that gives the segments so far. They include those that the host's firewall
 * then drops. `folder` gets the compiled program, which ends with the network.
 */
export async function capture(network: HostNetwork, host: Host, folder: string): Promise<() => Segment[]> {
  const program = path.join(folder, 'capture')
  const source = path.join(import.meta.dirname ?? 'test/hosts/bad-networks', 'capture.c')
  if (!existsSync(program)) execFileSync('cc', ['-O1', '-Wall', '-Wextra', '-Werror', '-o', program, source])

  const child = network.spawn(host, program, [], { stdio: ['ignore', 'pipe', 'inherit'] })
  let printed = ''
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    printed += text
  })
  const ended = once(child, 'exit').then(() => false)
  const isReady = await Promise.race([child.stdout && once(child.stdout, 'data'), ended])
  if (!isReady) throw new Error(`The capture of ${host.name} has ended`)

  return () => printed.split('\n').slice(1, -1).map(parseSegment)
}

function parseSegment(line: string): Segment {
  const [at, source = '', sourcePort, target = '', targetPort, sequence, bytes, lock] = line.split(' ')
  return {
    at: Number(at),
    source,
    sourcePort: Number(sourcePort),
    target,
    targetPort: Number(targetPort),
    sequence: Number(sequence),
    bytes: Number(bytes),
    namesLock: lock === '1',
  }
}

/** Tells whether a segment has bytes from this sequence number on. The numbers wrap at 32 bits. */
function reaches({ sequence, bytes }: Segment, position: number): boolean {
  return ((sequence + bytes - position) | 0) > 0
}

interface Connection {
  /** Its latest request. */
  readonly request: { readonly from: number; until: number; isOfLock?: true }
  isAnswered: boolean
  /** The sequence number after the last byte that the host has sent. */
  sent: number
}

/**
 * Returns the requests to a server, each from its first segment to the last segment of its answer. A connection has one request at a time,
 * and the first one includes the handshake.
 */
export function requestsIn(segments: readonly Segment[], server: string): Request[] {
  const requests: Request[] = []
  const connections = new Map<number, Connection>()
  for (const segment of segments) {
    const { at, sequence, bytes } = segment
    const answered = segment.source === server ? connections.get(segment.targetPort) : undefined
    if (answered !== undefined) {
      answered.request.until = at
      answered.isAnswered = true
    }
    if (segment.target !== server) continue

    let connection = connections.get(segment.sourcePort)
    const isRepeated = connection !== undefined && bytes > 0 && !reaches(segment, connection.sent)
    if (isRepeated) continue

    if (connection === undefined || connection.isAnswered) {
      connection = { request: { from: at, until: at }, isAnswered: false, sent: sequence }
      connections.set(segment.sourcePort, connection)
      requests.push(connection.request)
    }
    connection.sent = sequence + bytes
    connection.request.until = at
    if (segment.namesLock) connection.request.isOfLock = true
  }
  return requests
}

/**
 * Returns a span for each segment that a sender has sent again. It begins with the first attempt. If a full queue has dropped that attempt
 * before the capture saw it, it begins with the first segment that overtook it.
 */
export function repeatsIn(segments: readonly Segment[], sender: string): Span[] {
  const sent = segments.filter(({ source, bytes }) => source === sender && bytes > 0)
  const connections = Map.groupBy(sent, ({ sourcePort, targetPort }) => `${sourcePort} ${targetPort}`)

  return [...connections.values()].flatMap((own) =>
    own.flatMap((segment) => {
      const first = own.find((one) => reaches(one, segment.sequence)) ?? segment
      return first === segment ? [] : { from: first.at, until: segment.at }
    }),
  )
}
