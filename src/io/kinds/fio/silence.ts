/** Notices a fio that stands still. Any of its calls may be a long one, such as a sync, unless the system says otherwise. */

import { readFileSync } from 'node:fs'
import { orElse } from '../../shared/errors.ts'
import type { Patience } from '../../shared/progress.ts'
import { whileAnswering, whileMoving } from '../../system/answering.ts'
import { now } from '../../system/clock.ts'

/** The numbers of `write` and `openat`, as /proc shows them. */
const SHORT_CALLS: Readonly<Record<string, readonly string[]>> = { x64: ['1', '257'], arm64: ['64', '56'] }

export interface FioWatch extends Patience {
  readonly uris: readonly string[]
  readonly signal: AbortSignal
}

/** Throws IoError LANE_LOST if a mount gives no answer, or if `progress` stays the same for longer than a long call may last. */
export function whileWorking<T>(
  what: string,
  watch: FioWatch,
  progress: () => number,
  act: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { uris, signal, silenceMs, longCallMs } = watch
  return whileAnswering({ what, uris, signal, progress, ms: silenceMs, stillMs: longCallMs }, act)
}

/** fio's main thread creates the files. On a frozen file system, which answers probes, it stays in one short call. */
export function whileLayingOut<T>(
  pid: number | undefined,
  watch: FioWatch,
  act: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  let switches = 0
  const isInShortCall = (): boolean => {
    const [call = ''] = aboutProcess(pid, 'syscall').split(' ')
    return SHORT_CALLS[process.arch]?.includes(call) === true
  }
  const progress = (): number => {
    // Empty files have no bytes, but the thread sleeps once more for each of them.
    if (isInShortCall()) switches = numberIn(aboutProcess(pid, 'status'), 'voluntary_ctxt_switches')
    return bytesMovedBy(pid) + switches
  }
  const ofShortCall = (): number => (isInShortCall() ? progress() : now())

  return whileWorking('fio', watch, progress, (signal) =>
    whileMoving(watch.uris.join(', '), watch.silenceMs, ofShortCall, act(signal)),
  )
}

/** Where the system doesn't tell, the number changes all the time, so that only probes count. */
function bytesMovedBy(pid: number | undefined): number {
  const text = aboutProcess(pid, 'io')
  if (text === '') return now()

  // `rchar` also grows while fio reads the statistics of disks.
  return numberIn(text, 'wchar') + numberIn(text, 'read_bytes') + numberIn(text, 'write_bytes')
}

function aboutProcess(pid: number | undefined, file: string): string {
  return orElse(() => readFileSync(`/proc/${pid}/${file}`, 'latin1'), '')
}

function numberIn(text: string, key: string): number {
  return Number(new RegExp(`^${key}:\\s*(\\d+)`, 'm').exec(text)?.[1] ?? 0)
}
