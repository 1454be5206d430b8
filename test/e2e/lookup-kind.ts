/** The sources of a made-up kind of stage. `lookup` measures how long it takes to look up a path, and counts the misses. */

export const files: Readonly<Record<string, string>> = {
  'src/plan/kinds/lookup/stage.ts': `
import type { Works } from '../../../work/types.ts'
import { count, text } from '../../language/schema-values.ts'
import { expectOf, repeat } from '../keys.ts'
import { stageKind } from '../kind.ts'

export const lookup = stageKind({
  about: 'Looks up a path.',
  keys: { path: text(), count: count(1, 1000), ...repeat, ...expectOf(['stat']) },
  completion: 'tasks_done',
  read: ({ path, count }) => ({ metrics: ['p50', 'ops'], parts: [{ work: () => ({ type: 'lookup', path, count }) }] }),
  describe: ({ count }: Works['lookup']) => count + ' lookups per agent',
  effects: () => ({}),
})`,

  'src/criteria/kinds/lookup/findings.ts': `
import { z } from 'zod'
import { causeMakerOf, type Findings, type ValuesIn, ofWholeStage } from '../../findings.ts'
import { sum } from '../../../shared/numbers.ts'

const fields = { lookup: z.object({ misses: z.number() }).optional().describe('lookups that found nothing') }
const causes = { LOOKUPS_MISSED: { severity: 'warning', text: '{count:lookup} found nothing' } } as const
const causeOf = causeMakerOf<typeof causes>()

export const lookup = {
  fields,
  join(agents) {
    const all = agents.flatMap(({ result }) => result.misses ?? [])
    return all.length === 0 ? {} : { lookup: { misses: sum(all) } }
  },
  metrics: {
    misses: {
      title: 'misses',
      description: 'number of lookups that found nothing',
      unit: 'count',
      better: 'lower',
      ofStage: ofWholeStage(({ lookup }) => lookup?.misses),
      sentences: (counted) => ['misses of ' + counted.length + ' runs were counted'],
    },
  },
  causes,
  causesOfIteration: ({ lookup }) => (lookup?.misses ? [causeOf('LOOKUPS_MISSED', { count: lookup.misses })] : []),
} as const satisfies Findings<ValuesIn<typeof fields>>`,

  'src/work/kinds/lookup/data.ts': `
import { count } from '../../results/result-values.ts'

export interface LookupWork {
  readonly type: 'lookup'
  readonly path: string
  readonly count: number
}

export const lookupResult = { misses: count.exactOptional() }
export const lookupCauses = { LOOKED_UP: { severity: 'note', text: 'Looked up {path}' } } as const`,

  'src/io/kinds/lookup/runner.ts': `
import { existsSync } from 'node:fs'
import { statsOfReported } from '../../engine/commands/reported.ts'
import type { Runner } from '../../engine/plan/runtime.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import { resultSince, runStage } from '../../system/begin.ts'
import { now } from '../../system/clock.ts'
import type { LookupWork } from '../../../work/kinds/lookup/data.ts'

export const lookup: Runner<LookupWork> = {
  losses: () => [],
  run: async ({ path, count }, { gate }) =>
    await runStage(await gate.start(), async (startedAt) => {
      const latency_ns: Record<string, number> = {}
      let misses = 0
      for (let done = 0; done < count; done++) {
        const before = now()
        if (!existsSync(path)) misses++
        const ns = Math.round((now() - before) * 1e6)
        latency_ns[ns] = (latency_ns[ns] ?? 0) + 1
      }
      const stats = [statsOfReported({ op: 'stat', count, bytes: 0, errors: 0, latency_ns })]
      return withCauses({ ...resultSince(startedAt), stats, misses }, [causeOf('LOOKED_UP', { path })])
    }),
}`,
}

interface TableEdit {
  readonly imports: string
  /** Each text is inserted after the match of its pattern. */
  readonly rows: readonly (readonly [start: RegExp, text: string])[]
}

export const tables: Readonly<Record<string, TableEdit>> = {
  'src/plan/kinds/table.ts': {
    imports: "import { lookup } from './lookup/stage.ts'",
    rows: [[/^const table = \{/m, 'lookup,']],
  },
  'src/criteria/kinds/table.ts': {
    imports: "import { lookup } from './lookup/findings.ts'",
    rows: [[/^const table = \[/m, 'lookup,']],
  },
  'src/work/kinds/table.ts': {
    imports: "import { type LookupWork, lookupCauses, lookupResult } from './lookup/data.ts'",
    rows: [
      [/interface KindWorks \{/, 'lookup: LookupWork;'],
      [/KIND_RESULTS = \{/, '...lookupResult,'],
      [/KIND_CAUSES = \{/, '...lookupCauses,'],
    ],
  },
  'src/io/kinds/table.ts': {
    imports: "import { lookup } from './lookup/runner.ts'",
    rows: [[/^const runners\b.* = \{/m, 'lookup,']],
  },
}
