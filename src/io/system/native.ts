/** Loads the C module that performs operations on files, and starts the lanes' threads with or without it. */

import { createRequire } from 'node:module'
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { PAGE_BYTES } from '../../work/limits.ts'
import { basePage, type Fill } from '../contents/content.ts'
import { type LaneSizes, type LaneThreads, RequestQueue } from './queue.ts'
import { NAME_BYTES } from './queue-layout.ts'
import { openWorkers } from './queue-workers.ts'

/** See native/module.c. A queue's memory isn't shared for JavaScript, but threads of the module use it too. */
export interface Native {
  open(
    count: number,
    queueLength: number,
    files: number,
    bufferBytes: number,
    origin: number,
    fillers: number,
    kernelInterface: number,
    usualPages?: number,
    onFuse?: number,
  ): ArrayBuffer[]
  close(): void
  poll(seen: number, ms: number): number
  clock(): number
  clockCost(): number
  setBase(page: Uint32Array): void
  fill(
    into: Uint8Array,
    name: number,
    place: number,
    copies: number,
    filled: number,
    halvings: number,
    variant: number,
    first: number,
  ): void
  placeOf(fd: number, into: Uint8Array): number
  entries(fd: number, into: Uint8Array): number
  directUnit(fd: number): number
  blockUnit(fd: number): number
  urgency(level: number): void
  newHandles(count: number): void
  newLoad(bytes: number): ArrayBuffer
  sums(lane: number, into: Float64Array): number
  latencies(key: number, into: Float64Array): number
  drop(paths: Uint8Array): number
  toDrop(): number
  syncFileSystem(fd: number): number
  lock(fd: number, takes: 0 | 1, bytes: number): number
  claim(writes: 0 | 1, path: Uint8Array): number
  unclaim(fd: number): void
}

let loaded: Native | null | undefined

/** Returns the advice for a user whose process can't load the C module, as a part of a sentence. */
export function moduleAdvice(): string {
  return 'Deno' in globalThis ? 'add --allow-ffi' : 'use Linux on x64 or arm64, with glibc'
}

/** Returns the C module for file I/O, and loads it at the first call. Null if this system has none, or if it isn't permitted. */
export function native(): Native | null {
  if (loaded === undefined) loaded = load()
  return loaded
}

function load(): Native | null {
  const { platform, arch } = process
  if (platform !== 'linux') return null
  const file = fileURLToPath(new URL(`../native/${platform}-${arch}.node`, import.meta.url))
  try {
    const library: Native = createRequire(import.meta.url)(file)
    library.setBase(basePage())
    return library
  } catch {
    return null
  }
}

const NS_PER_MS = 1e6
/** As `Interface` in native/lane.h. */
export const INTERFACES = ['blocking', 'uring', 'aio'] as const

/**
 * Starts the threads that perform the lanes' requests on files, and returns a queue for each lane. They are threads of the C module, or
 * workers without it. Throws an error with the code LANE_LOST if a thread can't be started.
 */
export function openLanes(sizes: LaneSizes): LaneThreads {
  const library = native()
  if (library === null) return openWorkers(sizes)
  const { lanes, queueLength, files, rings, transferBytes, hasFillers } = sizes
  const { hugePages = true, isOnFuse = false, handles = 0 } = sizes
  if (handles > 0) library.newHandles(handles)
  const origin = library.clock() - performance.now() * NS_PER_MS
  const open = (count: number, through: (typeof INTERFACES)[number]): RequestQueue[] =>
    library
      .open(
        count,
        queueLength,
        files,
        transferBytes + PAGE_BYTES,
        origin,
        Number(hasFillers),
        INTERFACES.indexOf(through),
        Number(!hugePages),
        Number(isOnFuse),
      )
      .map((memory) => new RequestQueue(memory, queueLength, NAME_BYTES, through !== 'blocking'))
  const queues: RequestQueue[] = []
  for (const ring of rings) {
    const end = queues.length + ring.lanes
    for (const through of ring.interfaces) if (queues.length < end) queues.push(...open(ring.lanes, through))
    while (queues.length < end) queues.push(...open(1, 'blocking'))
  }
  while (queues.length < lanes) queues.push(...open(1, 'blocking'))

  let seen = 0
  return {
    queues,
    poll: (ms) => {
      seen = library.poll(seen, ms)
    },
    close: () => library.close(),
  }
}

/** Returns a function that fills a buffer with an object's contents through the C module; undefined without that module. */
export function nativeFill(): Fill | undefined {
  const library = native()
  if (library === null) return undefined
  return (into, { name, place, halvings, variant }, { copies, filled }, first) =>
    library.fill(into, name, place, copies, filled, halvings, variant, first)
}
