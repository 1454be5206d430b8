/** Waits until the new pods of a run are running, and tells the user what they wait for. */

import { setTimeout as sleep } from 'node:timers/promises'
import { PacelineError } from '../../../shared/errors.ts'
import { printable } from '../../../shared/width.ts'
import { say } from '../../terminal/say.ts'
import { nameHosts } from '../remote/host-list.ts'
import { sharedProblems, tableOf } from '../remote/problems.ts'
import type { Kubectl } from './kubectl.ts'
import { adviceOn, readEvents, StartProgress, waitOf } from './pod-start.ts'
import type { Pod } from './pod-status.ts'

/** The first pause between two lists. It grows by a twentieth of the time so far, to at most 3.5 s. */
const POLL_MS = 500
/** A busy API server may fail to list the pods for this long while they start. */
const NO_ANSWER_MS = 60_000
/** After this time, the user is told what the pods are waiting for. */
const TELL_AFTER_MS = 5000

interface StartingPods {
  readonly count: number
  list(): Promise<readonly Pod[]>
  isCancelled(): boolean
}

/** Resolves when all pods run, or the start is cancelled. Throws a PacelineError `PODS_NOT_STARTED` with the reason for each pod. */
export async function untilRunning(kubectl: Kubectl, { count, list, isCancelled }: StartingPods): Promise<void> {
  const since = performance.now()
  let answeredAt = since
  const progress = new StartProgress()
  const toldKinds = new Set<string>()
  for (; !isCancelled(); await sleep(POLL_MS + Math.min(answeredAt - since, NO_ANSWER_MS) / 20)) {
    const pods = await list().catch((error: unknown) => {
      if (performance.now() - answeredAt > NO_ANSWER_MS) throw error
      return null
    })
    if (pods === null || isCancelled()) continue
    answeredAt = performance.now()
    if (pods.length < count) throw notStarted(count - pods.length, count, ['They were deleted while they started'])
    const waiting = pods.filter(({ state }) => state !== 'running')
    if (waiting.length === 0) return
    if (answeredAt - since < TELL_AFTER_MS && !waiting.some(({ state }) => state === 'failed')) continue

    const events = await kubectl
      .run('list events', ['get', 'events', '-o', 'json'])
      .then(readEvents)
      .catch(() => null)
    const stillMs = progress.stillMs(pods, answeredAt)
    const waits = waiting.map((pod) => {
      const { reason, limitMs } = waitOf(pod, events)
      return { name: pod.name, reason: printable(reason), isLate: stillMs >= limitMs }
    })
    const rows = waits.map(({ name, reason }) => [name, reason] as const)
    if (waits.some(({ isLate }) => isLate)) {
      const table = tableOf(rows, 'pod')
      throw notStarted(waits.length, count, [...table, ...adviceOn(table.join('\n'))])
    }
    for (const { targets, text, kind } of sharedProblems(rows)) {
      if (!toldKinds.has(kind))
        say([`waiting for ${nameHosts(targets)}: ${text.replace(/\.$/, '')}`, ...adviceOn(text)].join('. '))
      toldKinds.add(kind)
    }
  }
}

function notStarted(count: number, all: number, lines: readonly string[]): PacelineError {
  return new PacelineError(
    'PODS_NOT_STARTED',
    [`Cannot start: ${count} of ${all} pods did not start`, ...lines].join('\n'),
  )
}
