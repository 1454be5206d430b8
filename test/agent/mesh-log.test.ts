import { expect, it } from 'vitest'
import type { LogEvent } from '../../src/agent/events.ts'
import { meshLog } from '../../src/agent/mesh-log.ts'
import type { MeshEvent } from '../../src/mesh/mod.ts'
import { decisions } from '../mesh/samples.ts'

it('logs the progress of a barrier only when it changes', () => {
  const logged: LogEvent[] = []
  const mesh = { peerId: 'a', name: 'a', peers: () => [], status: () => ({ leaderless: null, stage: null }) }
  const observer = meshLog(mesh, (event) => logged.push(event), null)
  observer.meshEvent?.({ type: 'decided', decision: decisions.start, unilateral: false, waitedMs: 0 })
  logged.length = 0
  const digest = (digestSequence: number, ready: string[], waiting: string[]): MeshEvent => {
    const rest = { failed: [], dead: [], digestSequence, sequence: 1, plan: { number: 1, uid: 'x' } }
    return { type: 'progress', digest: { ...rest, ready, waiting } }
  }
  for (const event of [digest(1, [], ['a']), digest(2, [], ['a']), digest(3, ['a'], []), digest(4, ['a'], [])]) {
    observer.meshEvent?.(event)
  }
  expect(logged.map((event) => ('ready' in event ? event.ready : null))).toEqual([[], ['a']])
})
