/** A peer whose plan consists only of barriers. */

import { createHash } from 'node:crypto'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describeEnding, type Output } from '../../src/barrier/mod.ts'
import { now as ownNow } from '../../src/io/system/clock.ts'
import { createMesh } from '../../src/mesh/mod.ts'
import { barrierSpec } from '../../test/barrier/plans.ts'
import { now } from './clock.ts'
import { goThrough, group, index, members, type Released, roundsMax } from './member.ts'
import { openStarter } from './starter.ts'

/** As large as the compressed result of a small stage, and just as incompressible. */
const payload = createHash('sha512').update(group).digest('base64').repeat(12)

/** Readings that take longer are repeated. Usually they take a microsecond. */
const LOOK_MS_MAX = 0.02

const mesh = await createMesh({
  runId: `bench-${group}`,
  name: `m${index}`,
  listen: [],
  join: [],
  secret: null,
  mdns: false,
  rendezvousDir: path.join(tmpdir(), `paceline-bench-${group}`),
  role: 'agent',
  version: '0.0.0',
})

type Stage = Extract<Output, { type: 'run_stage' }>
let stage: Stage | undefined
let enter = (_: Stage): void => undefined
const first = new Promise<Stage>((resolve) => {
  enter = resolve
})

mesh.onEvent((event) => {
  if (event.type === 'run_stage') enter(event)
  else if (event.type === 'fault') throw event.error
  else if (event.type === 'plan_finished')
    throw new Error(`the plan ended too early: ${event.status} ${describeEnding(event.ending)}`)
})

const startWork = await openStarter()
if (index === 0) submit()
stage = await first

goThrough(async () => {
  const entered = new Promise<Released>((resolve) => {
    enter = async (next) => {
      const releasedAt = now()
      stage = next
      const startedAt = await startWork(next.startAt + clockDifference())
      resolve({ releasedAt, startedAt, isLeader: mesh.status().role === 'leader' })
    }
  })
  if (stage !== undefined) mesh.ready(stage.plan, stage.sequence, 'ok', payload)
  return await entered
})

/**
 * The difference between the host's clock and the peer's. Readings with a pause between them are repeated, because the
 * pause would add to the difference.
 */
function clockDifference(): number {
  for (;;) {
    const [before, own, after] = [now(), ownNow(), now()]
    if (after - before < LOOK_MS_MAX) return (before + after) / 2 - own
  }
}

function submit(): void {
  const { POLICY, HEARTBEAT_MS = '1000' } = process.env
  const timers = { heartbeatIntervalMs: Number(HEARTBEAT_MS), queryTimeoutMs: Number(HEARTBEAT_MS) }
  const barrier = barrierSpec(POLICY === 'majority' ? POLICY : 'all_or_nothing', timers)
  const stages = Array.from({ length: roundsMax + 1 }, (_, round) => {
    return { barrierName: `stage-${round + 1}-round`, name: 'round', optional: false, barrier }
  })
  mesh.submit({
    submission: group,
    hash: group,
    yaml: '',
    stages,
    wanted: { kind: 'count', count: members },
    agentReadyTimeoutMs: 60_000,
  })
}
