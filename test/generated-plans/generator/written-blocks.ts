/** Draws plans that write parts of sparse files, and read them with `blocks: written`. */

import type { Prng } from '../../sim/prng.ts'
import { agentsOf, type Case, type Entry, type Stage } from '../case.ts'
import { jobsOf } from './jobs.ts'

const BLOCK_SIZES = [4096, 4096, 8192, 12_288]

export function drawWrittenBlocks(random: Prng, given: Case): Case {
  const size = random.pick([
    { size: 16_384 },
    { size: 98_304 },
    { size: 400_000 },
    { min_size: 4096, max_size: 90_000 },
  ])
  const set = { base_uri: 'data/', count: random.pick([1, 2, 3, 6, 14]), fill: 'none', ...size }
  const between = Array.from({ length: random.int(0, 3) }, () => random.pick(['write', 'write', 'read'] as const))
  const loads = (['write', ...between, 'read'] as const).map((op, at) => drawStage(random, given, op, at + 2))

  const { prepare: _, ...keys } = given.plan
  const stages: Stage[] = [
    { name: 'prepare-1', type: 'prepare', ensure_objects: [set] },
    ...loads,
    { name: `cleanup-${loads.length + 2}`, type: 'cleanup' },
  ]
  return { ...given, plan: { ...keys, stages } }
}

function drawStage(random: Prng, given: Case, op: 'read' | 'write', position: number): Stage {
  const entry: Entry = {
    op,
    path: random.chance(0.15) ? 'data/prepared-*1.dat' : 'data/*',
    block_size: random.pick(BLOCK_SIZES),
    pattern: random.pick(['sequential', 'interleaved', ...(op === 'read' ? ['random'] : [])]),
    ...(op === 'read' && { blocks: 'written' }),
    ...(given.agents > 1 && random.chance(0.15) && { agents: agentsOf(given).slice(1) }),
  }
  const length = random.weighted<Pick<Stage, 'type'> & Partial<Stage>>([
    [{ type: 'execute', epochs: 1 }, op === 'read' ? 12 : 1],
    [{ type: 'execute', duration: 0.3, io_rate: 60 }, 3],
    [{ type: 'hybrid', expected_tasks: random.int(4, 40) }, 3],
  ])

  const stage = {
    name: `${op}-${position}`,
    ...length,
    concurrency: random.int(1, 5),
    ...(given.agents > 1 && random.chance(0.4) && { shift: random.int(0, 2) }),
    workload: [entry],
  }
  return { ...stage, ...jobsOf(given, stage, [entry]) }
}
