/** A process that takes the place of a lost agent knows what earlier stages have left, for each kind of stage. */

import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { expect, it } from 'vitest'
import type { AgentRuntime } from '../../src/agent/agent-runtime.ts'
import { ownAbout } from '../../src/agent/own-about.ts'
import type { Decision, Member, StageReport, StartDecision } from '../../src/barrier/mod.ts'
import { now, resolveContainment } from '../../src/io/mod.ts'
import { parsePlan, toPlanSpec } from '../../src/plan/mod.ts'
import { toldReport } from '../../src/results/reports/stage-report.ts'
import { sumOf } from '../../src/results/reports/stage-result.ts'
import { ownVersion } from '../../src/shared/system/version.ts'
import type { StageResult } from '../../src/work/types.ts'
import { onCleanup, tempFolder } from '../io/helpers.ts'
import { createTestRuntime } from './test-runtime.ts'

const memberOf = (name: string, life = 1): Member => ({ peer: `${name}-${life}`, name, incarnation: '1' })

/**
 * Runs a plan on a, b and c. A new process replaces b in stage `lostAt`, and only waits there. Checks that all stages succeed without errors, and that
 * the cleanup leaves no file. Resolves to the results by sequence and name.
 */
async function play(text: (folder: string) => string, lostAt: number, hadReported: boolean) {
  const folder = tempFolder()
  const plan = parsePlan(`target: file://${folder}/\nconcurrency: 1\n${text(folder)}`)
  let members = ['a', 'b', 'c'].map((name) => memberOf(name))
  const common = { plan: { number: 1, uid: '1' }, ballot: { term: 1, peer: 'a-1' }, leader: 'a' }
  const spec = toPlanSpec(plan, 's')
  const start: StartDecision = { ...common, kind: 'start', sequence: 0, spec, members, startAt: now(), armMs: 0 }
  const decisions: Decision[] = [start]
  const runtimes = new Map<string, AgentRuntime>()
  const begin = async (self: Member): Promise<void> => {
    const allowed = { containment: resolveContainment([], true), ownPlan: plan.hash, endpoint: null }
    const runtime = createTestRuntime({ self, runId: 'r', ...allowed, start, versionOf: ownVersion })
    onCleanup(() => runtime.close())
    await runtime.ready(decisions.length)
    for (const decision of decisions) runtime.note(decision)
    runtimes.set(self.name, runtime)
  }
  for (const member of members) await begin(member)
  const results: Record<string, StageResult>[] = [{}]
  for (let sequence = 1; sequence <= plan.stages.length; sequence++) {
    const isLoss = sequence === lostAt
    const working = members.filter(({ name }) => name !== 'b' || !isLoss || hadReported)
    const own: Record<string, StageResult> = {}
    const startAt = now()
    const reports = await Promise.all(
      working.map(async ({ peer, name }): Promise<StageReport> => {
        const armed = await runtimes.get(name)?.armer.arm(sequence, members)
        const result = await armed?.run({ startAt, signal: new AbortController().signal })
        if (result === undefined) throw new Error(`${name} has no runtime`)
        expect([result.reason, sumOf(result.stats).errors], `${name} in stage ${sequence}`).toEqual(['', 0])
        own[name] = result
        const { payload } = toldReport({ result, offsetMs: 0, about: ownAbout() })
        return { peer, name, sequence, status: 'ok', payload }
      }),
    )
    results.push(own)
    const release = { ...common, kind: 'release', policy: 'majority', sequence, waitedMs: 0, startAt: now() } as const
    const returned = isLoss ? [{ ...memberOf('b', 2), at: now() }] : []
    const excluded = isLoss ? [{ peer: 'b-1', name: 'b', reason: 'dead' } as const] : []
    members = members.map((member) => returned.find(({ name }) => name === member.name) ?? member)
    // The former process isn't closed yet, so its lock files stay as after a kill.
    for (const member of returned) {
      await begin(member)
      const kept = reports.filter(({ name }) => name === 'b')
      const change = { ...release, members, ready: [], excluded, reports: kept, returned, lateByMs: 0 }
      for (const runtime of runtimes.values()) runtime.noteChange(change)
      runtimes.get('b')?.catchUp.enter(false)
    }
    const decision = { ...release, members, ready: members.map(({ peer }) => peer), excluded, reports, returned }
    decisions.push(decision)
    for (const runtime of runtimes.values()) runtime.note(decision)
  }
  for (const runtime of runtimes.values()) await runtime.close()
  const left = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  expect(left.map(({ name }) => name)).toEqual([])
  return results
}

const opsOf = (result: StageResult | undefined): number => sumOf(result?.stats ?? []).ops
const PREPARE = '{ type: prepare, ensure_objects: [{ base_uri: d/, count: 30, size: 1KiB }] }'
const doing = (op: string, tasks: number) =>
  `{ type: hybrid, expected_tasks: ${tasks}, max_duration: 30s, workload: [{ op: ${op}, path: d/* }] }`
const stages = (...list: string[]) => `stages: [{ type: validation }, ${list.join(', ')}, { type: cleanup }]`

it('leaves out the common objects that its former process had not created', async () => {
  const results = await play(() => stages(PREPARE, doing('get', 100)), 2, false)
  expect(results[3]?.b?.diagnostics).toContainEqual({ code: 'SHARE_UNFINISHED', values: { agent: 'b' } })
})

it('creates its own objects first, if its former process had not finished them', async () => {
  const plan = `distributed: { shared_filesystem: false }\n${stages(PREPARE, doing('get', 100))}`
  const results = await play(() => plan, 2, false)
  expect([opsOf(results[3]?.b), results[4]?.b?.objects.deleted]).toEqual([100, 30])
})

it('deletes the objects that its former process has left, and no others', async () => {
  const results = await play(() => stages(PREPARE, doing('delete', 4), doing('delete', 6)), 3, true)
  expect([opsOf(results[4]?.b), results[5]?.b?.objects.deleted]).toEqual([6, 0])
})

it('reads its share of a checkpoint that was written before it came back', async () => {
  const results = await play(() => stages('{ type: checkpoint, size: 6KiB, ranks: 6, count: 1 }'), 2, true)
  expect(results[3]?.b?.checkpoint).toMatchObject({ op: 'get', ranks: 6 })
  expect(opsOf(results[3]?.b)).toBe(2)
})

it.skipIf(spawnSync('fio', ['--version']).status !== 0)(
  'starts fio again on the files of its former process',
  async () => {
    const job = (folder: string) => `[w]\\ndirectory=${folder}\\nfilename=\${PACELINE_PEER}\\nsize=64k\\nrw=randrw`
    const results = await play((folder) => stages(`{ type: fio, job: "${job(folder)}" }`), 2, true)
    expect(opsOf(results[3]?.b)).toBe(16)
  },
)
