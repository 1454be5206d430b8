/** Says that a run was resumed, and shows the iterations that were interrupted. Pure. */

import { someOf } from '../barrier/mod.ts'
import type { RunSummary } from '../criteria/mod.ts'
import { areTooFew } from '../shared/few-operations.ts'
import { formatCount, formatMeasured, formatRate, formatSeconds } from '../shared/format.ts'
import type { Row, Table } from './shown.ts'
import { textColumns } from './tables.ts'

/** Returns a sentence for each time that the run was resumed: at which stage, from which folder, and why the earlier attempt ended. */
export function resumedLines({ resumed = [], outline, machines }: RunSummary): string[] {
  const iterations = outline.stages.flatMap((stage) => stage.iterations)

  return resumed.map(({ sequence, folder, reason, machines: before = [] }, at) => {
    const name = iterations.find((one) => one.sequence === sequence)?.name ?? ''
    const why = reason === '' ? 'was killed' : `ended early: ${reason}`
    return `The run was resumed at stage ${sequence} (${name}) from ${folder}, which ${why}${movesOf(before, resumed[at + 1]?.machines ?? machines)}`
  })
}

/** Empty if each agent has stayed on its host. */
function movesOf(before: RunSummary['machines'], after: RunSummary['machines']): string {
  const moves = before.flatMap(({ name, host }) => {
    const next = after.find((one) => one.name === name)?.host ?? host
    return next === host ? [] : `${name} from ${host} to ${next}`
  })
  return moves.length === 0 ? '' : `. These agents moved to other hosts: ${someOf(moves)}`
}

/** Returns the table of what the interrupted iterations of a resumed run had measured. Those figures don't count in the results. */
export function interruptedTable({ resumed = [] }: RunSummary): Table {
  const rows = resumed
    .flatMap(({ interrupted }, at) => interrupted.map((one) => ({ ...one, attempt: at + 1 })))
    .flatMap(({ sequence, name, seconds, ops, attempt }) =>
      ops.map(({ op, count, errors, opsPerSecond, p99Us, maxUs }): Row => {
        const p99 = areTooFew('p99', [{ count }]) ? '-' : formatMeasured(p99Us, 'us')
        const latencies = [p99, count === 0 ? '-' : formatMeasured(maxUs, 'us')]
        const counts = [formatCount(count), formatCount(errors), formatRate(opsPerSecond)]
        const texts = [`${sequence} ${name}`, op, `${attempt}`, formatSeconds(seconds), ...counts, ...latencies]
        return { cells: texts.map((text) => ({ text })) }
      }),
    )

  const numbers = ['attempt', 'time', 'ops', 'errors', 'ops/s', 'p99', 'max'].map((title) => ({ title }))
  const columns = [...textColumns('interrupted', 'op'), ...numbers]
  return { title: 'Interrupted work, which the results leave out', isExact: true, columns, rows }
}
