/** Hybrid stages run a workload until a time is over or a number of operations is done. */

import type { ExecuteWork } from '../../../io/mod.ts'
import { objectsMax } from '../../language/schema-storage.ts'
import { count } from '../../language/schema-values.ts'
import { opsOfAllSteps } from '../execute/sizes.ts'
import {
  describeLoad,
  dropsCache,
  lastLookOf,
  loadEffects,
  loadOf,
  readOps,
  workloadKeys,
  workloadSettings,
} from '../execute/workload.ts'
import { length } from '../keys.ts'
import { type Part, stageKind } from '../kind.ts'
import { secondsOfLoad } from '../slow-storage.ts'

export const hybrid = stageKind({
  about: 'Runs the workload for a given time or number of operations, whichever ends first.',
  keys: {
    max_duration: length.optional().describe('Longest time. With only expected_tasks, there is no limit.'),
    duration: length.optional().describe('The same as max_duration.'),
    expected_tasks: count(1, objectsMax).optional().describe('Most operations per agent.'),
    ...workloadKeys,
  },
  completion: 'duration_or_tasks',
  waitsUntilArmed: true,
  varies: workloadSettings,
  read(written, at) {
    const { max_duration: longest, duration, expected_tasks: opsMax = null } = written
    if (longest !== undefined && duration !== undefined) {
      at.source.notice([...at.keys, 'duration'], 'has no effect: max_duration counts')
    }
    const ops = readOps(written, at)
    const durationMs = longest ?? duration ?? (opsMax === null ? at.plan.durationMs : null)
    const lastLook = lastLookOf(at, 'hybrid')
    const part: Part<ExecuteWork> = {
      ...(durationMs === null ? {} : { time: { durationMs, warmupMs: written.warmup_period ?? at.plan.warmupMs } }),
      dropsCache: dropsCache(written, at.plan),
      work: (on) => ({ ...loadOf(on, written, ops), ...lastLook, type: 'hybrid', opsMax }),
    }
    return { metrics: ['ops', 'throughput', 'p99'], parts: [part], ...opsOfAllSteps(written, ops) }
  },
  describe: describeLoad,
  estimate: secondsOfLoad,
  effects: loadEffects,
})
