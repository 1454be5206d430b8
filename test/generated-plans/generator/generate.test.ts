import { describe, expect, it } from 'vitest'
import { keysFor, knownKeysOf, schemaAt } from '../../../src/plan/language/schema-walk.ts'
import { planSchema } from '../../../src/plan/mod.ts'
import { OPERATIONS } from '../../../src/work/operations.ts'
import { CLEANUP, caseOf, epochOf, PREPARE, tasksOf } from '../samples.ts'
import { isSound } from './forecast.ts'
import { generate } from './generate.ts'
import { UNUSED_KEYS } from './unused-keys.ts'

const cases = Array.from({ length: 500 }, (_, at) => generate(at + 1))

const STAGES = ['prepare', 'execute', 'hybrid', 'cleanup']
const MAPPINGS = [
  ...['plan', 'plan.prepare', 'distributed', 'agents', 'multi_endpoint'],
  ...['ensure_objects', 'directory_structure', 'workload', 'skew'],
  ...STAGES,
]

/** The key of a mapping or of its list, or the type of a stage. */
function mappingAt(path: readonly PropertyKey[], value: object): string {
  const key = path.findLast((part) => typeof part === 'string') ?? 'plan'
  if (key === 'stages' && 'type' in value) return String(value.type)
  return key === 'prepare' ? 'plan.prepare' : key
}

/** Such as `workload.weight`. */
function collectKeys(): { known: Set<string>; generated: Set<string> } {
  const known = new Set<string>()
  const generated = new Set<string>()
  const missing = new Set(MAPPINGS)

  for (const { plan } of cases) {
    for (const { path, value } of knownKeysOf(planSchema, plan)) {
      if (typeof value !== 'object' || value === null || Array.isArray(value)) continue
      const mapping = mappingAt(path, value)
      for (const key of Object.keys(value)) generated.add(`${mapping}.${key}`)

      const found = missing.delete(mapping) ? schemaAt(planSchema, plan, path) : undefined
      for (const key of found ? keysFor(found.schema, value).used : []) known.add(`${mapping}.${key}`)
    }
  }
  expect([...missing]).toEqual([])
  return { known, generated }
}

function unusedKeys(): string[] {
  return UNUSED_KEYS.flatMap(({ keys }) => Object.entries(keys)).flatMap(([mapping, keys]) => {
    const mappings = mapping === 'stage' ? STAGES : [mapping]
    return mappings.flatMap((one) => keys.split(' ').map((key) => `${one}.${key}`))
  })
}

describe('the generator', () => {
  it('makes the same case of the same seed', () => {
    expect([1, 2, 3].map(generate)).toEqual(cases.slice(0, 3))
  })

  it('makes sound plans of up to eight stages', () => {
    expect(cases.filter((given) => !isSound(given)).map(({ seed }) => seed)).toEqual([])
    expect(Math.max(...cases.map(({ plan }) => plan.stages.length))).toBe(8)
  })

  it('uses each key of plans, or has a reason in unused-keys.ts', () => {
    const { known, generated } = collectKeys()
    expect([...known].filter((key) => !generated.has(key)).sort()).toEqual(unusedKeys().sort())
  })

  it('uses each operation of workloads', () => {
    const used = new Set<string>(
      cases.flatMap(({ plan }) => plan.stages.flatMap(({ workload = [] }) => workload.map(({ op }) => op))),
    )
    const allowed = [...Object.keys(OPERATIONS), 'multi_delete'].filter(
      (op) => planSchema.safeParse({ workload: [{ op }] }).success,
    )
    expect([...used].sort()).toEqual(allowed.sort())
  })

  it('has all sites, lost and returning agents, and some impossible plans', () => {
    expect(new Set(cases.map(({ site }) => site)).size).toBe(8)
    expect(cases.filter(({ loss }) => loss && !loss.comesBack).length).toBeGreaterThan(20)
    expect(cases.filter(({ loss }) => loss?.comesBack).length).toBeGreaterThan(5)
    expect(cases.filter(({ impossibleStage }) => impossibleStage).length).toBeGreaterThan(10)
  })
})

describe('the forecast', () => {
  const reads = epochOf('get')

  it('lets a stage read what deletes have surely left', () => {
    const withDeletes = (each: number) => caseOf([PREPARE, tasksOf(each, { op: 'delete', path: 'data/*' }), reads])
    expect(isSound(withDeletes(3))).toBe(true)
    expect(isSound(withDeletes(4))).toBe(false)
  })

  it.each([
    ['before the prepare', [reads, PREPARE]],
    ['after an epoch of deletes', [PREPARE, epochOf('delete'), reads]],
    ['after the cleanup', [PREPARE, CLEANUP, reads]],
  ])('knows that nothing can be read %s', (_, stages) => {
    expect(isSound(caseOf(stages))).toBe(false)
    expect(isSound({ ...caseOf(stages), impossibleStage: reads.name })).toBe(true)
  })
})
