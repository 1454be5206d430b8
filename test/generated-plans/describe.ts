/** Cases, runs and findings as text. */

import { type Case, yamlOf } from './case.ts'
import { isBookkeeping } from './names.ts'
import type { Finding, Run } from './oracle/evidence.ts'

export function describeFinding({ kind, stage, detail }: Finding): string {
  return `${kind}${stage === undefined ? '' : ` in ${stage}`}: ${detail.replaceAll('\n', ' ')}`
}

export function describeCase({ seed, site, existing, loss, plan }: Case): string {
  const lines = [`seed ${seed}, on a ${site}`]
  for (const [kind, groups] of Map.groupBy(existing, (group) => group.kind)) {
    lines.push(`${kind} objects are there before, such as ${groups.map(({ names }) => names[0]).join(', ')}`)
  }
  if (loss !== undefined) lines.push(`${loss.agent} is lost in ${loss.stage}, ${loss.moment}`)
  if (loss?.comesBack) lines.push('a new process takes its place')
  return lines.map((line) => `# ${line}\n`).join('') + yamlOf(plan)
}

export function describeRun({ iterations, log, final, verdict }: Run): string {
  const lines = iterations.map(({ sequence, stage, before, reported }) => {
    const objects = before.filter(({ name }) => !isBookkeeping(name))
    const requests = log.filter(({ iteration, name }) => iteration === sequence && !isBookkeeping(name))
    const logged = [...Map.groupBy(requests, ({ op }) => op)].map(([op, all]) => `${all.length} ${op}`)
    const counted = reported.map(({ ops }) => ops.map(({ op, count }) => `${count} ${op}`).join(', ') || 'nothing')
    return `${sequence}. ${stage}: ${objects.length} objects before; logged ${logged.join(', ') || 'nothing'}; counted ${counted.join(' | ')}`
  })
  return [...lines, `${final.length} objects at the end; verdict: ${verdict ?? 'none'}`].join('\n')
}
