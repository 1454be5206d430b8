/** Joins the audits of all agents in one iteration, and says what they mean. Pure. */

import { integrityOf } from '../../../io/mod.ts'
import {
  describeFinding,
  diagnose,
  integritySummaryOf,
  type StageDiagnostic,
  type StageSummary,
} from '../../model/mod.ts'
import type { AgentStage } from './record.ts'

type Facts = Pick<StageSummary, 'integrity'>

export function auditsOf(figured: readonly AgentStage[]): Facts {
  const audited = figured.flatMap(({ result }) => result.audit ?? [])
  return audited.length === 0 ? {} : { integrity: integritySummaryOf(integrityOf(audited)) }
}

export function integrityDiagnostics(
  { integrity }: Facts,
  figured: readonly AgentStage[],
  isAborted: boolean,
): StageDiagnostic[] {
  const isUnaudited = isAborted && figured.some(({ result }) => result.ledgers !== undefined)
  return [
    ...(isUnaudited ? [diagnose('NOT_AUDITED', {})] : []),
    ...(integrity === undefined ? [] : auditDiagnostics(integrity)),
  ]
}

function auditDiagnostics(integrity: NonNullable<Facts['integrity']>): StageDiagnostic[] {
  const { lost, corrupt, stale, staleMsMax, unchecked, reason, examples, unfinished } = integrity
  const example = (kind: string): string => {
    const first = examples.find((one) => one.kind === kind)
    return first === undefined ? '' : `, such as ${describeFinding(first)}`
  }
  const seconds = Number((staleMsMax / 1000).toFixed(2))
  return [
    ...(lost === 0 ? [] : [diagnose('DATA_LOST', { count: lost, example: example('lost') })]),
    ...(corrupt === 0 ? [] : [diagnose('DATA_CORRUPT', { count: corrupt, example: example('corrupt') })]),
    ...(unchecked === 0 ? [] : [diagnose('UNCHECKED', { count: unchecked, reason })]),
    ...(stale === 0 ? [] : [diagnose('STALE_READS', { count: stale, seconds })]),
    ...unfinished.map(({ writer, until }) =>
      until === null ? diagnose('WRITER_UNHEARD', {}, [writer]) : diagnose('WRITER_UNFINISHED', { until }, [writer]),
    ),
  ]
}
