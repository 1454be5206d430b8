/** The results as text, for a chat, an issue or a document. Pure. */

import { formatCount, formatMicroseconds, formatRate, formatShare, formatThroughput } from '../../shared/format.ts'
import type { ReportData, ReportStage, StageTotal } from '../types.ts'
import { linesOf } from './answers.ts'

export const HEADS = ['Stage', 'IOPS', 'Throughput', 'p50', 'p99', 'Errors', 'Hosts']
/** Longer lists of warnings end with their number. */
const WARNINGS_MAX = 10

export function markdownOf(data: ReportData): string {
  const { run, plan, status, origin, madeBy, hash, tested, stages, warnings, agents } = data
  const date = new Date(origin).toISOString().slice(0, 16).replace('T', ' ')
  const versions = new Set(agents.flatMap(({ machine }) => machine?.version ?? []))
  const version = versions.size === 0 ? madeBy : [...versions].join(', ')
  const rows = stages.filter(({ isMeasured }) => isMeasured).flatMap(rowsOf)
  const answered = linesOf(data)
  const more = warnings.length > WARNINGS_MAX ? [`- and ${warnings.length - WARNINGS_MAX} more warnings`] : []
  return [
    `**${escaped(run)} plan ${plan}**: ${status.replace('_', ' ')}, ${date} UTC, Paceline ${version}`,
    '',
    ...(tested.length === 0 ? [] : [escaped(tested.join(' · ')), '']),
    ...[HEADS, HEADS.map((_, at) => (at === 0 ? '---' : '---:')), ...rows].map((cells) => `| ${cells.join(' | ')} |`),
    '',
    ...answered.map(({ sign, text }) => `- ${sign}${escaped(text)}`),
    ...(answered.length === 0 ? [] : ['']),
    ...warnings.slice(0, WARNINGS_MAX).map((text) => `- ${escaped(text)}`),
    ...more,
    ...(warnings.length === 0 ? [] : ['']),
    `Plan SHA-256: ${hash}`,
    '',
  ].join('\n')
}

function rowsOf({ name, total, ops, counted, partial, members, absent }: ReportStage): string[][] {
  if (total === null) return []
  const hosts = `${counted.length + partial.length} of ${members.length + absent.length}`
  const [only, ...others] = ops
  if (others.length === 0) return [[escaped(`${name} (${only?.op ?? ''})`), ...figuresOf(total), hosts]]
  return [
    [escaped(name), ...figuresOf(total), hosts],
    ...ops.map((figures) => [escaped(`${name} (${figures.op})`), ...figuresOf(figures), '']),
  ]
}

/** The cells below `HEADS`, without the first and the last. */
export function figuresOf({
  opsPerSecond,
  mibPerSecond,
  bytes,
  p50Us,
  p99Us,
  count: done,
  errors,
}: StageTotal): string[] {
  return [
    formatRate(opsPerSecond),
    bytes === 0 ? '–' : formatThroughput(mibPerSecond),
    done === 0 ? '–' : formatMicroseconds(p50Us),
    done === 0 ? '–' : formatMicroseconds(p99Us),
    errors === 0 ? '0' : `${formatCount(errors)} (${formatShare(errors / (done + errors))})`,
  ]
}

/** Names must not end a cell, or become markup. */
function escaped(text: string): string {
  return text.replace(/[\\`*_[\]<>|]/g, '\\$&').replace(/\s+/g, ' ')
}
