/** The verdicts that a run on healthy storage may get. */

import { type Case, hasStorageOnEachHost } from '../case.ts'
import { hasWrittenBlock } from './block-rules.ts'
import type { Finding, Run } from './evidence.ts'
import { mayRunOut } from './load-rules.ts'
import type { Scene } from './scene.ts'

/** These judge the machine, which is busy and has its data in memory. */
const MACHINE_CHECKS = ['reached_storage', 'client_had_room', 'rate_reached']

/** Not even a lost agent excuses it. */
const LOST_DATA = 'OBJECTS_MISSING'
/** Only a lost agent with a storage of its own excuses these. */
const LOST_SHARE = ['SHARE_UNFINISHED', 'MAKE_UP_FAILED']

export function judgeVerdict(
  given: Case,
  { verdict = 'passed', causes = [] }: Run,
  scenes: readonly Scene[],
): Finding[] {
  const fair = fairDoubts(given, scenes)
  const unfair = causes.filter(({ check, code }) => !MACHINE_CHECKS.includes(check) && !fair.includes(code))
  const inexcusable = [LOST_DATA, ...(hasStorageOnEachHost(given.site) ? [] : LOST_SHARE)]
  if (verdict === 'passed') return []
  if (verdict === 'doubtful' && unfair.every(({ code }) => given.loss !== undefined && !inexcusable.includes(code)))
    return []

  const reasons = new Set(unfair.map(({ check, code }) => `${code} (${check})`))
  return [{ kind: `the verdict is ${verdict}`, detail: [...reasons].join(', ') }]
}

/** The causes that may be true of this run. */
function fairDoubts({ plan }: Case, scenes: readonly Scene[]): string[] {
  const sets = [plan.prepare, ...plan.stages].flatMap((prepare) => prepare?.ensure_objects ?? [])
  const readers = scenes.filter(({ entries }) => entries.some(({ op }) => op === 'get' || op === 'read'))
  const hasIdleEntry = (scene: Scene): boolean => scene.entries.some((entry) => scene.performersOf(entry).length === 0)

  const codes: string[] = []
  if (sets.some(({ fill }) => fill === 'none')) codes.push('HOLLOW_NOT_VERIFIED', 'NOTHING_VERIFIED')
  if (readers.length === 0 || readers.some((scene) => scene.counted('get') === 0)) codes.push('NOTHING_VERIFIED')
  if (scenes.some(mayRunOut)) codes.push('OBJECTS_RAN_OUT')
  if (scenes.some(mayLackBlocks)) codes.push('NO_WRITTEN_BLOCKS')
  if (scenes.some(hasIdleEntry)) codes.push('ENTRY_WITHOUT_AGENTS')
  return codes
}

function mayLackBlocks(scene: Scene): boolean {
  const reads = scene.entries.filter(({ blocks }) => blocks === 'written')
  return reads.some((entry) => scene.performersOf(entry).some((agent) => !hasWrittenBlock(scene, entry, agent)))
}
