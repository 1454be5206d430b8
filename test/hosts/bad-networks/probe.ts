/**
 * node probe.ts: measures how the machine starves processes. It reads lines "NAME PID", and prints a `Reading` every 100 ms until its
 * input ends. It is a process of its own, because the test blocks while it changes the network.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { Span } from './spans.ts'

/** What has happened since the reading before. */
export interface Reading extends Span {
  /** The share of the machine's CPU time that wasn't idle. */
  readonly busy: number
  /** For how long the hypervisor took a CPU away, or the whole machine stood still, ms. */
  readonly stolenMs: number
  /** For each process: the longest time that one of its threads was ready to run and got no CPU, ms. */
  readonly waitedMs: Readonly<Record<string, number>>
}

const EVERY_MS = 100
/** The unit of /proc/stat. */
const TICK_MS = 10

/** The last value of each of the kernel's counters. */
const counters = new Map<string, number>()

/** Returns how much a counter has grown since the last call. */
function growthOf(key: string, value: number): number {
  const before = counters.get(key) ?? 0
  counters.set(key, value)
  return value - before
}

/** Returns the longest that a thread of the process has waited for a CPU since the last call, ms. Null if the process has ended. */
function readWaits(pid: number): number | null {
  const threads = unlessEnded(() => readdirSync(`/proc/${pid}/task`))
  if (threads === null) return null

  let longest = 0
  for (const thread of threads) {
    const text = unlessEnded(() => readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'))
    if (text === null) continue

    const waitedNs = Number(text.split(' ')[1])
    longest = Math.max(longest, Math.round(growthOf(thread, waitedNs) / 1e6))
  }
  return longest
}

function unlessEnded<Value>(read: () => Value): Value | null {
  try {
    return read()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ESRCH') return null
    throw error
  }
}

function readCpus(): Pick<Reading, 'busy' | 'stolenMs'> {
  const rows = readFileSync('/proc/stat', 'utf8').split('\n')
  let all = 0
  let idle = 0
  let stolen = 0
  for (const [name, ...cells] of rows.filter((row) => /^cpu\d/.test(row)).map((row) => row.split(' '))) {
    // The columns are user, nice, system, idle, iowait, irq, softirq and steal.
    const ticks = cells.slice(0, 8).map((cell, at) => growthOf(`${name} ${at}`, Number(cell)))
    all += ticks.reduce((sum, one) => sum + one, 0)
    idle += (ticks[3] ?? 0) + (ticks[4] ?? 0)
    stolen = Math.max(stolen, ticks[7] ?? 0)
  }
  return { busy: all === 0 ? 0 : Number((1 - idle / all).toFixed(2)), stolenMs: stolen * TICK_MS }
}

const watched = new Map<string, number>()
let last = Date.now()

function read(): Reading {
  const span = { from: last, until: Date.now() }
  last = span.until

  const waitedMs: Record<string, number> = {}
  for (const [name, pid] of watched) {
    const ms = readWaits(pid)
    if (ms === null) watched.delete(name)
    else waitedMs[name] = ms
  }

  // This timer is late if the probe waits for a CPU, which says nothing about other processes. Any other delay has hit them too.
  const stoodMs = span.until - span.from - EVERY_MS - (readWaits(process.pid) ?? 0)
  const { busy, stolenMs } = readCpus()
  return { ...span, busy, stolenMs: Math.max(stolenMs, stoodMs), waitedMs }
}

// Without this file, every process would look as if it had ended.
readFileSync('/proc/self/schedstat')
// The first reading has all that has happened since the machine started.
read()
const timer = setInterval(() => process.stdout.write(`${JSON.stringify(read())}\n`), EVERY_MS)
for await (const line of createInterface({ input: process.stdin })) {
  const [name = '', pid] = line.split(' ')
  readWaits(Number(pid))
  watched.set(name, Number(pid))
}
clearInterval(timer)
