/** Small cases for the tests of the generator, the oracle and the driver. */

import { agentsOf, type Case, type Entry, type Op, ROOT, type Stage } from './case.ts'

export const PREPARE: Stage = {
  name: 'fill',
  type: 'prepare',
  ensure_objects: [{ base_uri: 'data/', count: 8, size: 4096 }],
}
export const CLEANUP: Stage = { name: 'clean', type: 'cleanup' }

export function epochOf(...ops: readonly Op[]): Stage {
  return {
    name: `${ops.join('-')}-all`,
    type: 'execute',
    epochs: 1,
    workload: ops.map((op) => ({ op, path: 'data/*' })),
  }
}

export function tasksOf(count: number, entry: Entry): Stage {
  return { name: `${entry.op}-some`, type: 'hybrid', expected_tasks: count, workload: [entry] }
}

/** With two agents. */
export function caseOf(stages: readonly Stage[], site: 'bucket' | 'folder' = 'bucket'): Case {
  const target = site === 'bucket' ? 's3://bucket/bench/' : `file://${ROOT}/shared/bench/`
  const distributed = { agents: agentsOf({ agents: 2 }).map((id) => ({ id })) }
  const plan = { target, concurrency: 2, verify: true, distributed, stages: structuredClone([...stages]) }
  return { seed: 0, site, agents: 2, existing: [], plan }
}
