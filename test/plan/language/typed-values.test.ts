/** Every key that takes a size, rate, count, time or share, with the spellings that people type. */

import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import { knownKeysOf, type Path } from '../../../src/plan/language/schema-walk.ts'
import { PlanSource } from '../../../src/plan/language/source.ts'
import { parsePlan, planOfText, planSchema } from '../../../src/plan/mod.ts'
import { noteDoubtfulNumbers } from '../../../src/plan/pitfalls.ts'
import { notices, refusal } from '../helpers.ts'

type Kind = 'size' | 'duration' | 'number' | 'throughput' | 'percentage'

/** `p99_*` stands for the limits `p99_above` and `p99_below`. */
const KEYS: Readonly<Record<Kind, string>> = {
  size: `
    block_size file_size fixed keep_free max max_size mean min min_size object_size offset part_size put_size range_size size size_distribution
    size_spec std_dev`,
  duration: `
    agent_barrier_timeout agent_ready_timeout at backoff_duration compute default_agent_barrier_timeout default_heartbeat_interval
    default_query_timeout default_straggler_grace duration every heartbeat_interval interval max_duration op_timeout op_timeout_secs
    post_prepare_delay query_timeout rejoin round settle straggler_grace timeout timeout_seconds timeout_secs warmup_period
    checkpoint_* first_byte_* max_* mean_* p50_* p90_* p95_* p99_* p999_* pause_* prefix_load_* recovery_* stale_* took_*`,
  number: `
    accelerators at_most batch batch_size cache_blocks compress_factor concurrency concurrency_override copies count dedup_factor
    default_missed_threshold default_query_retries depth epochs error_rate_threshold error_rate_window expected_tasks files_per_dir
    files_per_job initial_retry_delay_ms io_rate iops jobs key_prefix_shards max_error_share max_retries max_retry_delay_ms max_total_errors
    missed_threshold objects order page_size part_concurrency partition_overlap prefetch query_retries ranks repeat retry_backoff_multiplier
    retry_jitter_factor shift speed threads versioned_tasks versions weight width window zipf
    accelerators_* broken_promises_* copies_* lost_* names_* names_per_listing_* ops_*`,
  throughput: 'throughput throughput_*',
  percentage: 'gain_* hot needed range share slope busy_* efficiency_* errors_* hits_*',
}

/** Each row spells one value. A key's bounds may exclude some rows, but not all. */
const SPELLINGS: Readonly<Record<Kind, readonly (readonly string[])[]>> = {
  size: [
    ['8388608', '8MiB', '8 MiB', '8mib', '8Mi', '8m', '8M', '8192k', '8192KiB', '8,388,608', '8_388_608'],
    ['8000000', '8MB', '8000kB', '0.008GB', '8e6'],
    ['4096', '4k', '4KiB', '4096B', '4 kib'],
  ],
  duration: [
    ['90', '90s', '90 s', '90sec', '90 seconds', '1.5m', '1.5min', '1m30s', '90000ms'],
    ['0.5', '500ms', '.5', '500000us'],
  ],
  number: [
    ['2000', '2,000', '2_000', '2 000', '2e3'],
    ['2', '+2', '2.0', ' 2 '],
    ['0.5', '.5', '5e-1'],
  ],
  throughput: [
    ['200MiB/s', '200 MiB/s', '200mib/s', '200MiB / s', '200m/s', '200M/s'],
    ['200MB/s', '200mb/s'],
  ],
  percentage: [['5%', '5 %', '5.0%']],
}

const BITS = ['10Gb/s', '10Gb', '100Mb/s', '100 Mib/s', '10Gbit/s', '10Gbps']
const REFUSED: Readonly<Record<Kind, readonly string[]>> = {
  size: ['8s', '8%', '8MB/s', '8Mbit', '8.5', '1,5MB'],
  duration: ['90k', '90MB', '90%', '1:30', '1,5s'],
  number: ['2k', '1m', '2s', '2%', '2KiB', '1,5', '5k/s', ...BITS],
  throughput: ['200', '200s', '200%', ...BITS],
  percentage: ['5', '0.05', '2,5%'],
}

interface Key {
  readonly name: string
  readonly path: Path
  readonly kind: unknown
  readonly schema: z.core.$ZodType
}

/** A number that bypasses the readers of `schema-values.ts` has the kind "raw", which the table lacks. */
function quantitiesIn(schema: z.core.$ZodType, path: Path): Key[] {
  const kind = schema instanceof z.ZodNumber ? 'raw' : z.globalRegistry.get(schema)?.kind
  const name = String(path.findLast((part) => typeof part === 'string')).replace(/_(above|below)$/, '_*')
  if (kind !== undefined) return [{ name, path, kind, schema }]

  const { def } = (schema as z.core.$ZodTypes)._zod
  if ('innerType' in def) return quantitiesIn(def.innerType, path)
  if (def.type === 'pipe') return [def.in, def.out].flatMap((one) => quantitiesIn(one, path))
  if (def.type === 'array') return quantitiesIn(def.element, [...path, 0])
  if (def.type === 'record') return quantitiesIn(def.valueType, [...path, 'name'])
  if (def.type === 'object') return Object.entries(def.shape).flatMap(([key, one]) => quantitiesIn(one, [...path, key]))
  if (def.type !== 'union') return []

  // Editors may give a text as a number.
  const isText = def.options.some((one) => one instanceof z.ZodString)
  return isText ? [] : def.options.flatMap((one) => quantitiesIn(one, path))
}

/** Each key once for each schema that it has. In the list `agents`, a number names an agent. */
const all = [...Map.groupBy(quantitiesIn(planSchema, []), ({ schema }) => schema).values()]
  .flatMap((same) => [...new Map(same.toReversed().map((key) => [key.name, key])).values()])
  .filter(({ name, kind }) => name !== 'agents' || kind !== 'raw')

it('the table has every key that takes a quantity', () => {
  const listed = Object.entries(KEYS).flatMap(([kind, names]) =>
    (names.match(/\S+/g) ?? []).map((name) => `${kind} ${name}`),
  )
  expect([...new Set(all.map(({ kind, name }) => `${kind} ${name}`))].sort()).toEqual(listed.sort())
})

it('keep_free takes no percentage without its sign for bytes', () => {
  const { schema } = all.find(({ name }) => name === 'keep_free') as Key
  const read = [0, 10, '10', '10%', '10B'].map((value) => z.safeParse(schema, value).data)
  expect(read).toEqual([{ bytes: 0 }, undefined, undefined, { share: 0.1 }, { bytes: 10 }])
})

function notesOn(path: Path, text: string): string[] {
  const plan = path.reduceRight<unknown>((value, key) => (key === 0 ? [value] : { [key]: value }), text)
  const source = new PlanSource(JSON.stringify(plan), 'plan.yaml')
  const known = knownKeysOf(planSchema, source.value)
  noteDoubtfulNumbers(source, known)
  return source.notices.map(({ message }) => message)
}

describe.each(Object.keys(KEYS) as Kind[])('each key that takes a %s', (kind) => {
  const own = all.filter((key) => key.kind === kind)

  it('reads the usual spellings alike', () => {
    for (const { path, schema } of own) {
      const rows = SPELLINGS[kind].map((texts) => texts.map((text) => z.safeParse(schema, text).data))
      expect(rows, path.join('.')).toEqual(rows.map((values) => values.map(() => values[0])))
      expect(
        rows.some(([value]) => value !== undefined),
        path.join('.'),
      ).toBe(true)
    }
  })

  it('refuses the units of other kinds', () => {
    for (const { name, path, schema } of own) {
      const accepted = ['many', '-1', '', ...REFUSED[kind]].filter((text) => z.safeParse(schema, text).success)
      // It also takes a share of the file system.
      expect(accepted, path.join('.')).toEqual(name === 'keep_free' ? ['8%'] : [])
    }
  })

  it('refuses or points out a text with two likely readings', () => {
    const texts = ['2.000', '8.000 MiB', '1,500MiB', '1,500ms', '2.000s', '2.000%', '1.500MB/s']
    for (const { path, schema } of own) {
      const silent = texts.filter((text) => z.safeParse(schema, text).success && notesOn(path, text).length === 0)
      expect(silent, path.join('.')).toEqual([])
    }
  })
})

const PLAN = 'target: null://x/\nworkload: [{ op: get, path: "*" }]\n'

it('a limit in bits is refused, as a rate in bits is', () => {
  expect(refusal(`${PLAN}expect: { throughput_above: 10Gb/s }`).message).toContain('a throughput in bytes')
  expect(parsePlan(`${PLAN}expect: { throughput_above: 1GiB }`).outline.stages[1]?.expect).toMatchObject([
    { limit: 1024 },
  ])
})

it('--set points out a number that looks like a list, but not such a text', async () => {
  const notesOf = async (setting: string): Promise<unknown> =>
    notices(await planOfText(PLAN, 'plan.yaml', [], null, [setting]))

  expect(await notesOf('concurrency=1,128')).toEqual([expect.stringContaining('Write 1128')])
  expect(await notesOf('concurrency=1,000')).toEqual([])
  expect(await notesOf('name=4,128')).toEqual([])
})
