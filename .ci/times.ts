/** Keeps the times of suites in test/times.json. vitest.config.ts starts the slowest ones first. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import type { TestEvent } from './reporter.ts'

const FILE = 'test/times.json'
/** The order of shorter suites doesn't matter. */
const SECONDS_MIN = 2

/** Suites that didn't run keep their times, unless they are gone. */
export function recordTimes(events: readonly TestEvent[]): void {
  const ended = events.filter((event) => event.type === 'ended')
  const measured = Object.fromEntries(ended.map(({ suite, ms }) => [suite.file, Math.round(ms / 1000)]))
  const all: Record<string, number> = { ...JSON.parse(readFileSync(FILE, 'utf8')), ...measured }

  const kept = Object.entries(all).filter(([file, seconds]) => seconds >= SECONDS_MIN && existsSync(file))
  kept.sort(([a], [b]) => a.localeCompare(b, 'en'))
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(kept), null, 2)}\n`)
}
