/** The plan reference and the JSON Schema for editors, both from the schema that plans are read with. */

import { z } from 'zod'
import { METRICS } from '../../src/criteria/mod.ts'
import { stageTypes } from '../../src/plan/kinds/mod.ts'
import { planSchema } from '../../src/plan/mod.ts'
import { joinedRows, markdownList, markdownTable, wrapped } from './table.ts'

type JsonSchema = z.core.JSONSchema.JSONSchema

const schema = jsonSchema('inline')

function jsonSchema(reused: 'inline' | 'ref'): JsonSchema {
  return z.toJSONSchema(planSchema, {
    io: 'input',
    reused,
    // Of values that are transformed, zod leaves out what their `meta` says the default is.
    override: ({ zodSchema, jsonSchema }) => {
      const fallback = z.globalRegistry.get(zodSchema)?.default
      if (fallback !== undefined) jsonSchema.default = fallback as typeof jsonSchema.default
    },
  })
}

interface Chapter {
  readonly title: string
  /** Keys that lead to a mapping. [] goes into a list, {type} to a type of stage. */
  readonly steps: readonly string[]
  /** Keys that another chapter describes. */
  readonly without?: ReadonlySet<string>
  readonly only?: ReadonlySet<string>
  readonly text?: string
  /** Another page describes its keys, so it only names them. */
  readonly isBrief?: boolean
}

const inObjects = ['prepare', 'ensure_objects', '[]']
const stage = (type: string): readonly string[] => ['distributed', 'stages', '[]', `{${type}}`]
const contentKeys = new Set(
  'size_spec size_distribution object_size size min_size max_size fill dedup_factor compress_factor'.split(' '),
)
const stageKeys = new Set('name order completion barrier optional timeout_secs before during requirement'.split(' '))
const prepareKeys = new Set([...stageKeys, ...Object.keys(find(schema, ['prepare']).properties ?? {})])
const barrierKeys = Object.keys(find(schema, [...stage('execute'), 'barrier']).properties ?? {})

/** In the order in which a reader meets them. */
const chapters: readonly Chapter[] = [
  { title: '## The plan', steps: [] },
  { title: '## prepare', steps: ['prepare'], without: contentKeys },
  {
    title: '### ensure_objects[]',
    steps: inObjects,
    without: contentKeys,
    text: 'An item also takes the keys of [Size and content](#size-and-content).',
  },
  { title: '### directory_structure', steps: ['prepare', 'directory_structure'] },
  {
    title: '## workload[]',
    steps: ['workload', '[]'],
    without: contentKeys,
    text: 'A put also takes the keys of [Size and content](#size-and-content).',
  },
  { title: '## Size and content', steps: inObjects, only: contentKeys },
  { title: '## skew', steps: ['workload', '[]', 'skew'] },
  { title: '## io_rate', steps: ['io_rate'] },
  {
    title: '## steps',
    steps: ['steps'],
    text: 'One or two settings, each with a list of values: see [What a sweep can vary](../guide/sweeps.md#what-a-sweep-can-vary).',
  },
  { title: '## stop_when', steps: ['stop_when'] },
  { title: '## until_steady', steps: ['until_steady'] },
  { title: '## pace', steps: ['pace'] },
  {
    title: '## expect',
    steps: ['expect'],
    only: new Set(
      Object.entries(METRICS).map(([name, { better }]) => `${name}_${better === 'higher' ? 'above' : 'below'}`),
    ),
    isBrief: true,
    text: 'Each key is a metric followed by `_above` or `_below`. [Metrics](../guide/results.md#metrics) says what each one measures. A limit applies to all operations together, unless you nest it under one operation: `expect: { put: { p99_below: 10ms } }`. [`each_agent` and `entries`](../guide/plans.md#expectations) set limits for each agent, or for one entry of the workload.',
  },
  { title: '## during[]', steps: ['during', '[]'] },
  { title: '## before[]', steps: ['before', '[]'] },
  { title: '## barrier', steps: ['barrier'] },
  { title: '## multi_endpoint', steps: ['multi_endpoint'] },
  {
    title: '## tags',
    steps: ['tags'],
    text: 'Names and values: see [Object storage](../guide/object-storage.md#everyday-settings).',
  },
  {
    title: '## headers',
    steps: ['headers'],
    text: 'Names and values: see [Object storage](../guide/object-storage.md#everyday-settings).',
  },
  { title: '## error_handling', steps: ['error_handling'] },
  { title: '## perf_log', steps: ['perf_log'] },
  { title: '## distributed', steps: ['distributed'] },
  { title: '### ssh', steps: ['distributed', 'ssh'] },
  { title: '### agents[]', steps: ['distributed', 'agents', '[]'] },
  {
    title: '### stages[]',
    steps: stage('execute'),
    only: stageKeys,
    text: 'Each stage needs one of the `type`s below. Unless noted, a stage inherits `duration`, `warmup_period`, `workload`, `io_rate`, `concurrency`, `threads` and `part_size` from the plan.',
  },
  ...stageTypes.map((type) => ({
    title: `#### ${type} stages`,
    steps: stage(type),
    without: type === 'prepare' ? prepareKeys : stageKeys,
    ...(type === 'prepare' ? { text: 'The stage also takes all keys of [prepare](#prepare).' } : {}),
  })),
  {
    title: '### barrier_sync',
    steps: ['distributed', 'barrier_sync'],
    only: new Set(['enabled', ...barrierKeys]),
    text: "These keys set the barrier of all stages. A section such as `barrier_sync.prepare` overrides them for one type of stage. A stage's own `barrier` overrides both.",
  },
]

type Row = readonly [key: string, value: string, meaning: string]

/** Descriptions of a stage's keys that add nothing to those of the same keys at the top of the plan. */
const AS_IN_PLAN = new Set([
  'Lanes per agent.',
  'Object storage: threads per agent.',
  'How long to measure.',
  'Run this long before the measurement starts.',
  'Operations of this stage.',
  'Run at a fixed rate.',
  'Object storage: upload objects in parts of this size.',
])

/** A list of keys for each mapping of a plan. A key that an earlier chapter describes in the same words is only named. */
export function planReference(): string {
  const firstIn = new Map<string, string>()
  const texts = chapters.map((chapter) => {
    const { title, text, isBrief } = chapter
    const { about, rows } = title.endsWith(' stages') ? ofStage(rowsOf(chapter)) : { about: '', rows: rowsOf(chapter) }
    const homes = Map.groupBy(rows, (row) =>
      AS_IN_PLAN.has(row[2]) ? '## The plan' : (firstIn.get(row.join()) ?? title),
    )
    const own = homes.get(title) ?? []
    homes.delete(title)
    for (const row of own) firstIn.set(row.join(), title)
    const described = isBrief ? joinedRows(own.map(([key, value]) => [key, value])) : own
    const named = [...homes].map(([home, all]) => [keysOf(all), `see ${linkTo(home)}`])
    return [title, wrapped(about), wrapped(text ?? ''), markdownList([...described, ...named])]
      .filter((part) => part !== '')
      .join('\n\n')
  })
  return `${texts.join('\n\n')}\n`
}

/** The description of `type` introduces the chapter of a stage. The chapter `stages[]` says which defaults come from the plan. */
function ofStage(all: readonly Row[]): { about: string; rows: Row[] } {
  const [, names = '', about = ''] = all.find(([key]) => key === '`type`') ?? []
  const aliases = (names.match(/`\w+`/g) ?? []).slice(1).map((alias) => ` ${alias} is an alias for this stage type.`)
  const rows = all
    .filter(([key]) => key !== '`type`')
    .map(([key, value, meaning]): Row => [key, value, meaning.replace(/ Default: (that|those) of the plan\.$/, '')])
  return { about: about + aliases.join(''), rows }
}

function rowsOf({ steps, without, only }: Chapter): Row[] {
  const mapping = find(schema, steps)
  const required = new Set(mapping.required)
  return entriesOf(mapping)
    .filter(([key, entry]) => entry.deprecated !== true && without?.has(key) !== true && only?.has(key) !== false)
    .map(([key, entry]) => [`\`${key}\``, valueText(entry, required.has(key)), entry.description ?? ''])
}

function keysOf(rows: readonly Row[]): string {
  return rows.map(([key]) => key).join(', ')
}

function linkTo(title: string): string {
  const name = title.replace(/^#+ |\[\]$/g, '')
  return `[${name.replace(/^The | stages$/, '')}](#${name.toLowerCase().replaceAll(' ', '-')})`
}

/** Keys of sai3-bench that Paceline accepts and ignores. */
export function ignoredKeys(): string {
  const places: readonly (readonly string[])[] = [
    ...[[], ['prepare'], ['perf_log'], ['distributed'], ['distributed', 'agents', '[]']],
    stage('execute'),
  ]
  const rows = places.flatMap((steps) =>
    entriesOf(find(schema, steps))
      .filter(([, entry]) => entry.deprecated === true)
      .map(([key, entry]) => [
        `\`${[...steps.filter((step) => !/^[[{]/.test(step)), key].join('.')}\``,
        String(entry.ignored),
      ]),
  )
  return `${markdownTable(['ignored key', 'instead'], joinedRows(rows))}\n`
}

function entriesOf(mapping: JsonSchema): (readonly [string, JsonSchema])[] {
  return Object.entries(mapping.properties ?? {}).map(([key, entry]) => [key, asSchema(entry)] as const)
}

/** For editors: what may stand in a plan. */
export function planJsonSchema(): string {
  const whole = { $id: 'urn:paceline:plan', title: 'Paceline plan', ...jsonSchema('ref') }
  return `${JSON.stringify(whole, standard, 1)}\n`
}

/** Strict validators refuse the keywords that only the parser and the manual know, and warn about lists of types. */
function standard(key: string, value: JsonSchema | null): unknown {
  if (key === 'properties' || key === 'default' || value?.constructor !== Object) return value
  const { kind: _, anyway: __, ignored: ___, shortFor: ____, anyCase, ...known } = value
  if (anyCase === true && known.enum !== undefined) {
    const words = known.enum.map(String)
    const joined = words.map((word) => word.replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase()))
    known.enum = [...new Set([...words, ...words.map((word) => word.toUpperCase()), ...joined])]
  }

  const { type, ...rest } = known
  return Array.isArray(type) ? { ...rest, anyOf: type.map((one) => ({ type: one })) } : known
}

function find(from: JsonSchema, steps: readonly string[]): JsonSchema {
  const [step, ...rest] = steps
  // Some mappings have a short form beside them.
  if (step === undefined) return from.anyOf?.map(asSchema).find(({ type }) => type === 'object') ?? from
  const next =
    step === '[]' ? from.items : step.startsWith('{') ? ofType(from, step.slice(1, -1)) : from.properties?.[step]
  if (next === undefined || Array.isArray(next)) throw new Error(`The plan schema has no ${steps.join('.')}`)
  return find(asSchema(next), rest)
}

/** The alternative that a `type` of this name chooses. */
function ofType(from: JsonSchema, type: string): JsonSchema | undefined {
  const options = [...(from.anyOf ?? []), ...(from.oneOf ?? [])].map(asSchema)
  for (const option of options) {
    const tag = asSchema(option.properties?.type ?? {})
    if (tag.const === type || tag.enum?.includes(type) === true) return option
    const nested = ofType(option, type)
    if (nested !== undefined) return nested
  }
  return undefined
}

function asSchema(value: z.core.JSONSchema._JSONSchema): JsonSchema {
  return typeof value === 'boolean' ? {} : value
}

function valueText(entry: JsonSchema, required: boolean): string {
  if (required) return `${kindOf(entry)}; required`
  const { default: fallback } = entry
  if (fallback === undefined || fallback === '' || typeof fallback === 'object') return kindOf(entry)
  return `${kindOf(entry)}; default \`${String(fallback)}\``
}

function kindOf(entry: JsonSchema): string {
  if (typeof entry.kind === 'string') return entry.kind
  if (entry.enum !== undefined) return entry.enum.map((value) => `\`${value}\``).join(', ')
  if (entry.const !== undefined) return `\`${entry.const}\``
  if (entry.type === 'array') return 'list'
  if (entry.type === 'object') return 'mapping'
  if (entry.type === 'boolean') return 'boolean'
  if (entry.anyOf === undefined) return 'text'
  const kinds = entry.anyOf.flatMap((one) => kindOf(asSchema(one)).split(' or '))
  const plain = kinds.find((kind) => kind !== 'mapping') ?? 'size'
  return kinds.includes('mapping') ? `${plain} or mapping` : [...new Set(kinds)].join(' or ')
}
