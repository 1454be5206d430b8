/** The keys of `--set` that the command line knows without loading the schema of plans. A test compares them with it. Pure. */

import { setFlag } from '../../plan/language/set-flag.ts'
import { nearestWord } from '../../shared/nearest.ts'
import type { CommandSpec } from './command-table.ts'

const words = (text: string): readonly string[] => text.trim().split(/\s+/)

/** All that commands which choose their own load take: none of these names a place, a load or a limit. */
export const REQUEST_KEYS = words(
  'encryption kms_key_id headers tags storage_class checksum sign_payload addressing credentials create_bucket',
)

/** Every command that measures takes these too. */
const SAFEGUARD_KEYS = words('keep_free require_mount')

export const PLAN_KEYS = [
  ...REQUEST_KEYS,
  ...SAFEGUARD_KEYS,
  ...words(`
    name made_by source target offset size duration concurrency threads warmup_period prepare workload io_rate stages shift cache steps
    stop_when repeat expect until_steady pace epochs max_duration expected_tasks requirement barrier optional timeout_secs before during
    multi_endpoint verify part_size part_concurrency versioning dynamic_put_pool op_timeout error_handling perf_log
    op_log op_log_path skip distributed answer versioned_tasks huge_pages max_size jobs depth files_per_job
    only_own_files check_puts interfaces op_timeout_secs`),
]

/** Of workload entries. */
export const ENTRY_KEYS = words(`
  op path weight size object_size min_size max_size fill dedup_factor compress_factor range_size block_size pattern skew sync
  batch_size page_size blocks folder versions`)

/** Flags of fio, warp and our other commands, and keys in other sections. */
const OTHER_WORDS: ReadonlyMap<string, string> = new Map([
  ['time', 'duration'],
  ['runtime', 'duration'],
  ['iodepth', 'concurrency'],
  ['concurrent', 'concurrency'],
  ['rate', 'io_rate'],
  ['warmup', 'warmup_period'],
  ['bs', 'workload.*.block_size'],
  ['count', 'prepare.ensure_objects.*.count'],
  ['header', 'headers'],
  ['part.size', 'part_size'],
  ['max_keys', 'page_size'],
])

/** Each with its key and value. */
const SWITCHES_OF_WARP: ReadonlyMap<string, readonly [string, string]> = new Map([
  ['--md5', ['checksum', 'md5']],
  ['--obj.randsize', ['size', '{ type: log_uniform, min: 40KiB, max: 10MiB }']],
])

const hasFlag = ({ flags }: CommandSpec, name: string): boolean => flags.some((flag) => flag.name === name)
const readsPlan = ({ operand }: CommandSpec): boolean => operand?.key === 'plan'

/** Returns the top-level keys that the command's `--set` takes, such as `barrier` for `--set barrier.type=majority`. */
export function setKeysOf(spec: CommandSpec): readonly string[] {
  if (spec.name === 'load') return [...new Set([...PLAN_KEYS, ...ENTRY_KEYS, 'reserve'])]
  const common = [...REQUEST_KEYS, ...SAFEGUARD_KEYS, 'check_puts']
  // Their last screen may name these keys.
  if (spec.name === 'profile') return [...common, 'huge_pages', 'barrier']
  if (spec.name === 'replay') return [...common, 'expect', 'barrier']
  if (spec.name === 'diagnose') return [...common, 'huge_pages']
  return readsPlan(spec) ? PLAN_KEYS : common
}

/** Returns why the command refuses this `--set` KEY=VALUE whatever its plan is; null if it doesn't. */
export function faultOfSetting(spec: CommandSpec, word: string): string | null {
  const key = /^([^=]+)=/.exec(word)?.[1]?.trim()
  if (key === undefined) {
    return `--set needs KEY=VALUE as one word, such as ${readsPlan(spec) ? 'duration=10s' : 'encryption=sse-kms'}`
  }

  const [first = '', ...rest] = key.split('.')
  if (readsPlan(spec) || spec.name === 'load' || setKeysOf(spec).includes(first)) return null

  const near = PLAN_KEYS.includes(first) ? undefined : nearestWord(first, setKeysOf(spec))
  const advice =
    flagInsteadOf(spec, rest.at(-1) ?? first) ??
    (near === undefined ? 'for other changes, give its plan to "paceline run"' : `did you mean ${near}?`)
  return `--set ${key}: paceline ${spec.name} only takes keys for requests (${setKeysOf(spec).join(', ')}); ${advice}`
}

/** For a command that makes its plan. */
function flagInsteadOf(spec: CommandSpec, key: string): string | undefined {
  if (key === 'target') return `name the target without a flag: paceline ${spec.name} TARGET`

  const names = key === 'duration' ? ['duration', 'time'] : [key.replaceAll('_', '-')]
  const name = names.find((one) => hasFlag(spec, one))
  return name && `use --${name}`
}

/** A `--set` that an unknown flag may stand for. */
export interface KeySetting {
  readonly key: string
  /** KEY=VALUE, to try it. */
  readonly word: string
  /** The flag as advice shows it: without a private text, or with placeholders. */
  readonly shown: string
  /** It has used up the flag's value. */
  readonly takesValue: boolean
}

/** Returns the plan key that an unknown flag is named like, such as `io_rate` for `--io-rate` and `--rate`. It may be no key at all. */
function keyOfFlag(spec: CommandSpec, flag: string): string {
  const word = flag.replace(/^--/, '').replace(/^[^.]+/, (first) => first.replaceAll('-', '_'))
  return ENTRY_KEYS.includes(word) && spec.name !== 'load' ? `workload.*.${word}` : (OTHER_WORDS.get(word) ?? word)
}

/** Returns advice such as "use --time" if a command that makes its plan has a flag of its own for the key that `flag` is named like. */
export function adviceOnOwnFlag(spec: CommandSpec, flag: string): string | undefined {
  return hasFlag(spec, 'set') && !readsPlan(spec) ? flagInsteadOf(spec, keyOfFlag(spec, flag)) : undefined
}

/**
 * Returns the settings that an unknown flag may stand for, the most likely first: `duration=10s` for `--duration 10s`. None if it isn't
 * named like a key that the command takes. Only the plan can tell whether one of them works. `value`: the word after the flag.
 */
export function settingsOfFlag(spec: CommandSpec, flag: string, value?: string): KeySetting[] {
  if (!hasFlag(spec, 'set')) return []

  const ofSwitch = spec.name === 'load' ? SWITCHES_OF_WARP.get(flag) : undefined
  if (ofSwitch !== undefined) return [settingOf(...ofSwitch, false)]

  const key = keyOfFlag(spec, flag)
  if (!setKeysOf(spec).includes(key.split('.')[0] ?? '')) return []
  if (key === 'headers' || key === 'tags')
    return [{ ...settingOf(`${key}.x-name`, 'value', true), shown: `--set ${key}.NAME=VALUE` }]

  // The stages of a plan may have their own value. And the next word may be an operand, as in `--verify plan.yaml`.
  const keys = readsPlan(spec) ? [key, `stages.*.${key}`] : [key]
  return [
    ...(value === undefined ? [] : keys.map((one) => settingOf(one, value, true))),
    ...keys.map((one) => settingOf(one, 'true', false)),
  ]
}

function settingOf(key: string, value: string, takesValue: boolean): KeySetting {
  return { key, word: `${key}=${value}`, shown: setFlag(key, value), takesValue }
}
