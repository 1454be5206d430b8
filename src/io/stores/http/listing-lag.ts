/** Finds out whether a bucket's listing has caught up with its puts: it puts markers, and waits until the listing shows them. */

import { randomUUID } from 'node:crypto'
import { now, sleep } from '../../system/clock.ts'
import type { HttpStore } from './store.ts'

/** Some servers only list some objects late, so one marker would prove little. */
const MARKERS = 8
const CONTENTS = Buffer.from('paceline')
const FIRST_PAUSE_MS = 50
const PAUSE_MAX_MS = 1000

export interface LagTest {
  /** The names of the markers start with it. Nobody else may use it at the same time. */
  readonly start: string
  readonly limitMs: number
  /** Ends the wait. The markers are still deleted. */
  readonly signal: AbortSignal
  /** Gets each marker that couldn't be deleted. */
  onLeft(name: string, error: unknown): void
}

/**
 * Tells whether the listing shows, within the limit, objects that are put now. It then has the earlier ones too. Throws IoError if the
 * markers can't be put, listed or deleted.
 */
export async function catchesUp(store: HttpStore, test: LagTest): Promise<boolean> {
  const { start, onLeft } = test
  const erase = async (name: string, version?: string): Promise<unknown> => {
    const error = await store.erase(name, version).catch((thrown: unknown) => thrown)
    if (error !== null) onLeft(name, error)
    return error
  }

  // A cleanup that was killed while it waited has left these.
  for (const name of await namesIn(store, start)) await erase(name)

  // A listing may still show deleted objects, so each test has new names.
  const own = `${start}${randomUUID().slice(0, 8)}-`
  // A bucket that keeps all objects only gets one.
  const refusal = await erase(`${own}0`, await store.write(`${own}0`, CONTENTS))
  if (refusal !== null) throw refusal

  const names = Array.from({ length: MARKERS }, (_, at) => own + (at + 1))
  const puts = names.map((name) => store.write(name, CONTENTS))
  try {
    await Promise.all(puts)
    return await untilListed(store, names, test)
  } finally {
    // The storage may have the object of a failed put.
    await Promise.all(names.map(async (name, at) => await erase(name, await puts[at]?.catch(() => undefined))))
  }
}

async function untilListed(store: HttpStore, names: string[], { start, limitMs, signal }: LagTest): Promise<boolean> {
  const until = now() + limitMs
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
    const listed = await namesIn(store, start)
    if (names.every((name) => listed.includes(name))) return true
    if (now() >= until) return false
    await sleep(pauseMs, signal)
  }
}

async function namesIn(store: HttpStore, start: string): Promise<string[]> {
  return (await Array.fromAsync(store.walk(start))).flat().filter((name) => name.startsWith(start))
}
