/**
 * Expands and checks the `--set` of `paceline load`. Its user hasn't seen the plan, so a key goes to all stages or workload entries that
 * take it. A prefix is the start of a key's full path, such as `stages."get".workload.1.`. Pure.
 */

import { opsOfKey } from '../../../plan/language/schema-storage.ts'
import { usageError } from '../../../shared/errors.ts'
import { listsNames } from '../../../work/operations.ts'
import { flagName } from '../../arguments/flags.ts'
import { load } from '../../arguments/load-command.ts'
import type { LoadOp } from '../../arguments/load-values.ts'
import { ENTRY_KEYS } from '../../arguments/set-keys.ts'
import type { Keys } from '../own-plan.ts'
import { type LoadLine, makes, opsIn, plainSetting, removes, valueSet } from './line.ts'
import type { TranslatedStage } from './stages.ts'

/** The keys that the operands stand for. The keys of the flags are `planKeys` in their rows. */
const OPERAND_KEYS: ReadonlyMap<string, string> = new Map([
  ['target', 'the first operand'],
  ['op', 'a phase'],
  ['weight', 'a phase such as get:70,put:30'],
])

/** The keys of a stage. ENTRY_KEYS has those of an entry of its workload. */
const STAGE_KEYS = [
  'workload',
  'io_rate',
  'shift',
  'cache',
  'steps',
  'stop_when',
  'answer',
  'expect',
  'until_steady',
  'pace',
  'before',
  'during',
  'timeout_secs',
  'requirement',
  'optional',
]
export const CONTENT_KEYS = ['fill', 'dedup_factor', 'compress_factor']
/** Prepared objects get them too. */
const DATA_KEYS = ['size', ...CONTENT_KEYS]
export const PART_KEYS = ['part_size', 'part_concurrency']

/** Keys that would give a data set other objects than the names of its folders say, or let a phase remove them. */
const CHANGES_DATA =
  /ensure_objects|key_prefix_shards|directory_structure|\b(op|path|type|keep|workload|data_sets)$|steps\.size/

/**
 * Expands each `--set KEY=VALUE` of the line into settings as `run` takes them: one for each stage or workload entry that takes the key.
 * Throws PacelineError USAGE for a key that has no effect, or that conflicts with the line. `words`: only these settings.
 */
export function settingsOf(line: LoadLine, stages: readonly TranslatedStage[], words = line.set): string[] {
  return words.flatMap((typed) => {
    const word = plainSetting(typed)
    const key = word.slice(0, word.indexOf('=')).trim()
    const [first = ''] = key.split('.')

    checkSetting(key, word, line)
    // With several targets, the plan has the path already, after that of each target.
    if (key === 'path' && line.otherTargets.length > 0) return []
    if (PART_KEYS.includes(key) && getsInParts(line))
      return prefixesOfParts(line, stages).map((prefix) => prefix + word)
    if (key === 'reserve') return prefixesOfReserve(stages).map((prefix) => prefix + word)
    const isKeyOfPlan = !STAGE_KEYS.includes(first) && !ENTRY_KEYS.includes(first)
    if (isKeyOfPlan) return word

    const prefixes = stages.flatMap((stage) =>
      prefixesInStage(first, stage).map((prefix) => `stages."${stage.keys.name}".${prefix}`),
    )
    if (prefixes.length === 0) throw usageError(`--set ${key}: has no effect, because no phase of this line takes it`)
    return prefixes.map((prefix) => prefix + word)
  })
}

function makesEmptyFiles({ keys }: TranslatedStage): boolean {
  return keys.ensure_objects?.some(({ fill }) => fill === 'none') === true
}

function prefixesOfReserve(stages: readonly TranslatedStage[]): string[] {
  const prepares = stages.filter(makesEmptyFiles)
  if (prepares.length === 0) {
    throw usageError(
      '--set reserve: has no effect, because no write of this line begins with empty files. Its files exist already, or a later phase reads them',
    )
  }
  return prepares.flatMap(({ keys: { name, ensure_objects: sets = [] } }) =>
    sets.map((_, at) => `stages."${name}".ensure_objects.${at + 1}.`),
  )
}

/** Tells whether the line's gets download whole objects in parts, because it has `--set part_size` and no `range_size`. */
export function getsInParts(line: LoadLine): boolean {
  const getsWholeObjects = opsIn(...line.phases).includes('get') && valueSet(line, 'range_size') === undefined
  return getsWholeObjects && valueSet(line, 'part_size') !== undefined
}

/**
 * Returns the prefix of each get. Puts take the size of their parts from the top of the plan, whose prefix is empty. A line without puts
 * leaves the top alone, because parts that suit its gets may be too small for the puts of its prepare.
 */
function prefixesOfParts({ phases }: LoadLine, stages: readonly TranslatedStage[]): string[] {
  const gets = stages.flatMap(({ keys: { name, workload = [] } }) =>
    workload.flatMap(({ op }, at) => (op === 'get' ? `stages."${name}".workload.${at + 1}.` : [])),
  )
  return opsIn(...phases).includes('put') ? ['', ...gets] : gets
}

function checkSetting(key: string, word: string, line: LoadLine): void {
  const { existing, data, notShared } = line
  const refuse = (why: string): never => {
    throw usageError(`--set ${key}: ${why}`)
  }

  // --not-shared can only set this key to false. Hosts that share a device without an ID need true, so --set may say that.
  const saysShared = key === 'distributed.shared_filesystem' && /=\s*true\s*$/.test(word) && !notShared
  const conflict = saysShared ? null : conflictOf(key)
  if (conflict !== null) refuse(conflict)
  if (key === 'path' && !existing) refuse('needs --existing, whose objects it chooses')
  if (data !== null && CHANGES_DATA.test(key)) refuse('it could spoil the data set for later lines. Leave out --data')
  if (key === 'fill' && /none/i.test(word)) refuse('reads would meet holes. A write with --once gets empty files')
}

/** Says why `--set` can't change a key that an operand or a flag stands for. Null if it can. */
function conflictOf(key: string): string | null {
  if (OPERAND_KEYS.has(key)) return `in paceline load, use ${OPERAND_KEYS.get(key)}`

  for (const flag of load.flags) {
    const planKey = flag.planKeys?.find((one) => one.key === key)
    if (planKey === undefined || planKey.isSettable) continue

    const second = planKey.with === undefined ? '' : ` with --${flagName(planKey.with)}`
    return `in paceline load, use --${flag.name}${second}`
  }
  return null
}

/** Returns the prefixes of a key within a stage: an empty one for a key of the stage itself, and none if the stage doesn't take the key. */
function prefixesInStage(key: string, { keys, isMeasured, isOfNeighbour }: TranslatedStage): string[] {
  if (isOfNeighbour || (!isMeasured && !DATA_KEYS.includes(key))) return []
  if (STAGE_KEYS.includes(key)) return ['']
  if (keys.workload === undefined) return keys.ensure_objects?.map((_, at) => `ensure_objects.${at + 1}.`) ?? []

  return keys.workload.flatMap((entry, at) => (takes(entry, key) ? `workload.${at + 1}.` : []))
}

function takes(entry: Keys, key: string): boolean {
  const op = entry.op as LoadOp
  // Only these choose among their objects.
  if (key === 'skew') return !makes(op) && !removes(op) && !listsNames(op) && op !== 'rename'

  return opsOfKey[key]?.includes(op) ?? true
}

/** Tells whether a `--set` key, such as `size`, may change what the line stores. The plan's announcement then replaces the line's. */
export function changesWrites({ set }: LoadLine): boolean {
  const keys =
    /^\s*(stages|workload|steps|(min_|max_)?size|before|during|distributed|skip|offset|cleanup_run|left_behind)\b/
  return set.some((word) => keys.test(word))
}
