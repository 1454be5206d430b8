/** The findings of all kinds. Unlike the table of plan/kinds, this table loads no plan parser, so results and reports can use it. Pure. */

import type { AgentResult, Findings, ValuesIn } from '../findings.ts'
import { accelerators } from './accelerators/findings.ts'
import { checkpoint } from './checkpoint/findings.ts'
import { consistency } from './consistency/findings.ts'
import { custom } from './custom/findings.ts'
import { fio } from './fio/findings.ts'
import { integrity } from './integrity/findings.ts'
import { kvCache } from './kv-cache/findings.ts'
import { replay } from './replay/findings.ts'

const table = [integrity, consistency, checkpoint, accelerators, kvCache, fio, replay, custom] as const

/** The intersection of one member of all findings that have it. */
type Merged<Key extends string, List = typeof table> = List extends readonly [infer First, ...infer Rest]
  ? (First extends Record<Key, infer Member> ? Member : unknown) & Merged<Key, Rest>
  : unknown

/** Merges one member of all kinds' findings, such as their `metrics`, into one object. */
function merged<Key extends 'fields' | 'metrics' | 'checks' | 'causes'>(key: Key): Merged<Key> & object {
  return Object.assign({}, ...table.map((kind) => (kind as Partial<Record<Key, object>>)[key]))
}

export const KIND_FIELDS = merged('fields')
export const KIND_METRICS = merged('metrics')
export const KIND_FILES = table.flatMap((kind) => ('files' in kind ? kind.files : []))
export const KIND_CHECKS = merged('checks')
export const KIND_CAUSES = merged('causes')

export type KindValues = ValuesIn<typeof KIND_FIELDS>

export const FINDINGS: readonly Findings<KindValues>[] = table

/** Lets every kind of stage join the agents' results of one iteration, and returns the fields that the kinds add to summary.json. */
export function joinFindings(agents: readonly AgentResult[]): KindValues {
  return Object.assign({}, ...FINDINGS.map((kind) => kind.join?.(agents)))
}
