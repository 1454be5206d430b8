/** Records what a real agent sends in a stage, so that the packed agents can send the same. */

import { createMesh } from '../../src/mesh/mod.ts'
import { decodeReport, encodeReport } from '../../src/results/reports/stage-report.ts'
import { Cluster, main } from '../../test/e2e/cluster.ts'
import { planOf } from './plan.ts'

export interface Recording {
  readonly progress: object
  readonly edition: object
  readonly report: string
}

const STAGE_SECONDS = 5

/** Each agent keeps the reports of all, so a thousand full ones in each of a thousand agents wouldn't fit into one machine. */
function withoutFigures(payload: string): string {
  const { result, offsetMs, about } = decodeReport(payload)
  return encodeReport({ result: { ...result, stats: [], perf: [] }, offsetMs, about })
}

export async function recordAgent(): Promise<Recording> {
  await using cluster = await Cluster.create()
  cluster.start('real', { script: main })
  await cluster.until('the agent listens', () => cluster.of('node.listening').length > 0)
  const join = cluster.of('node.listening')[0]?.addrs as string[]
  const options = { listen: [], secret: null, mdns: false, rendezvousDir: null } as const
  const mesh = await createMesh({ ...options, runId: cluster.runId, name: 'ear', join, role: 'agent', version: '0' })

  const recording = { progress: {}, edition: {}, report: '' }
  const recorded = Promise.withResolvers<Recording>()
  mesh.posts.onPost((_, text) => {
    const post = JSON.parse(text)
    if (post.edition?.samples) recording.edition = post.edition
  })
  mesh.onEvent((event) => {
    if (event.type === 'run_stage') mesh.ready(event.plan, event.sequence, 'ok', '')
    if (event.type === 'agent_progress' && !JSON.stringify(event.data).includes('isOver'))
      recording.progress = event.data as object
    if (event.type !== 'decided' || event.decision.kind === 'start') return
    const report = event.decision.reports.find(({ name }) => name === 'real')?.payload ?? ''
    recorded.resolve({ ...recording, report: withoutFigures(report) })
  })

  await cluster.submit(planOf([{ seconds: STAGE_SECONDS }]), ['--agents', '2'], { script: main })
  try {
    return await recorded.promise
  } finally {
    await mesh.close()
  }
}
