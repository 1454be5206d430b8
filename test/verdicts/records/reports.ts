/** Makes the reports that agents would give about a contract, and lets the product judge them. */

import { parsePlan } from '../../../src/plan/mod.ts'
import { type AcceptanceRecord, recordOf } from '../../../src/report/mod.ts'
import { ResultsSoFar } from '../../../src/results/mod.ts'
import { diagnosedWith } from '../../../src/work/results/causes.ts'
import type { CacheEvidence, CpuRoom } from '../../../src/work/results/evidence.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { madeUpRun, type StageSketch, statsOf, type Work } from '../../results/samples.ts'
import { type Contract, type Event, type Pass, planOf, type Step } from './contract.ts'

const OPERATIONS = 200
const BYTES = 2 ** 30

const WRITES: Readonly<Record<Contract['writes'], Pick<CacheEvidence, 'syncs' | 'writes'>>> = {
  direct: { syncs: 'each', writes: [{ isDirect: true, sync: 'never' }] },
  synced: { syncs: 'each', writes: [{ isDirect: false, sync: 'each' }] },
  'synced at the end': { syncs: 'some', writes: [{ isDirect: false, sync: 'later' }] },
  'merged until the end': { syncs: 'some', writes: [{ isDirect: false, sync: 'later' }] },
  buffered: { syncs: 'none', writes: [{ isDirect: false, sync: 'never' }] },
}

const REPORTED: Readonly<Partial<Record<Event, StageResult['diagnostics']>>> = {
  'a stalled client': [{ code: 'STALLED', values: { seconds: 2 } }],
  'a missed rate': [{ code: 'RATE_NOT_REACHED', values: { reached: 40, planned: 90 } }],
}

export function recordOfContract(contract: Contract): AcceptanceRecord {
  const { agents, warmup, steps } = contract
  const yaml = planOf(contract)
  const plan = parsePlan(yaml)
  const names = plan.stages.map(({ name }) => name)

  const stages = [{ lanes: 8, isSlow: false, passes: [warmup] }, ...steps]
    .flatMap((step) => step.passes.map((pass) => iterationOf(contract, step, pass)))
    .map((iteration, at) => ({ ...iteration, name: names[at] ?? '' }))
  const { start, decisions } = madeUpRun({ agents, yaml, stages })

  const results = new ResultsSoFar('made-up', start, plan.outline)
  for (const decision of decisions) results.add(decision, false, 0)
  const summary = results.summary({ status: 'completed', ending: null, unilateral: false })

  return recordOf([{ name: 'contract', outline: summary.outline, summary, folder: null, reason: '' }])
}

function iterationOf(contract: Contract, step: Step, pass: Pass): Omit<StageSketch, 'name'> {
  const lost = pass.event === 'a lost agent' ? contract.agents.slice(1, 2) : []
  const reporting = contract.agents.filter((agent) => !lost.includes(agent))

  return {
    leader: 'a',
    term: 1,
    excluded: lost.map((name) => ({ name, reason: 'dead' })),
    works: Object.fromEntries(reporting.map((agent) => [agent, workOf(contract, step, pass, agent)])),
  }
}

function workOf(contract: Contract, step: Step, pass: Pass, agent: string): Work {
  const isHit = agent === contract.agents.at(-1)
  const event = isHit ? pass.event : 'nothing'
  const seconds = step === contract.steps[0] ? 10 : 20
  const lateSeconds = event === 'a late start' ? 8 : 0

  const stats = (['get', 'put'] as const).map((op) => {
    const errors = isHit && op === pass.failing ? pass.errors : 0
    const latenciesNs = Array<number>(OPERATIONS - errors).fill(isHit && step.isSlow ? 50e6 : 1e6)
    return { ...statsOf(op, latenciesNs, errors), bytes: BYTES, seconds, job: op === 'get' ? 'reader' : 'writer' }
  })

  // Other programs keep the disk busy, so its counters don't give buffered writes away.
  const written = contract.writes === 'merged until the end' ? BYTES / 128 : BYTES
  const read = event === 'cached reads' || event === 'holes' ? 0 : BYTES
  const hasCounters = event !== 'no counters' && event !== 'tmpfs'

  return {
    seconds: lateSeconds + seconds,
    lateStartMs: 1000 * lateSeconds,
    result: {
      stats,
      reach: cacheEvidenceOf(contract, pass.event, event),
      room: roomOf(contract, event),
      ...diagnosedWith(REPORTED[event] ?? []),
      measuring: { ...plainResult({ startedAt: 0, endedAt: 0 }).measuring, lanes: step.lanes },
      ...(hasCounters && { traffic: { devices: [{ id: agent, read, written }], ownRead: read } }),
    },
  }
}

/** `ofPass`: what happened to any agent. `own`: to this one. */
function cacheEvidenceOf({ writes }: Contract, ofPass: Event, own: Event): CacheEvidence {
  const folder = '/mnt/x'
  return {
    ...WRITES[writes],
    on: 'files',
    reads: ofPass === 'cached reads' ? 'cached' : 'direct',
    fileSystems: [own === 'no counters' ? 'zfs' : 'ext4'],
    inMemory: own === 'tmpfs' ? { folder, fileSystem: 'tmpfs' } : null,
    missingMount: own === 'a missing mount' ? { sign: 'fstab', folder, mountPoint: folder } : null,
    hollowFile: own === 'holes' ? `${folder}/old/1` : null,
  }
}

function roomOf({ hasFixedRate }: Contract, event: Event): CpuRoom {
  return {
    cpus: 2,
    hostCpus: 2,
    busy: event === 'a busy client' ? 1 : 0.1,
    quota: null,
    throttled: event === 'a CPU quota' ? 0.5 : 0,
    ...(hasFixedRate && event !== 'a missed rate' && { waitedMs: 300 }),
  }
}
