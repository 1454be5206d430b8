/** events.tsv has one row for each event of a run. A cell is empty if its value is unknown, or doesn't apply. Pure. */

import type { EventLoad, RunEvent, RunSummary } from '../../criteria/mod.ts'
import { tsvLine } from './tsv.ts'

export const EVENT_ROWS = 'events.tsv'

const LOAD_COLUMNS = ['iops', 'mibps', 'p99_us']
const COLUMNS = [
  ...['time_utc', 'timestamp_epoch_ms', 'stage', 'elapsed_s', 'length_s', 'is_open', 'kinds', 'agents', 'agent_count'],
  ...['commands', 'ops', 'stall_s', 'failed', 'throttled'],
  ...['before', 'during'].flatMap((time) => LOAD_COLUMNS.map((column) => `${time}_${column}`)),
]
const KILL_COLUMNS = ['killed', 'successor', 'takeover_s']

/** Yields the lines of events.tsv. If events were left out, a last row of the kind `left_out` counts them in `left_out`. */
export function* eventLines(events: readonly RunEvent[], { eventsLeftOut = 0, stages }: RunSummary): Generator<string> {
  const names = new Map(stages.map(({ sequence, name }) => [sequence, name]))
  yield tsvLine([...COLUMNS, 'left_out', ...KILL_COLUMNS])

  for (const event of events) {
    const { at, stallMs, takeoverMs } = event
    yield tsvLine([
      ...[new Date(at).toISOString(), at, names.get(event.sequence) ?? '', event.fromMs / 1000, event.ms / 1000],
      ...[Number(event.isOpen), event.kinds.join(','), event.agents.join(','), event.agentCount || ''],
      ...[event.commands?.join(',') ?? '', event.ops?.join(',') ?? '', stallMs === undefined ? '' : stallMs / 1000],
      ...[event.failed ?? '', event.throttled ?? '', ...loadCells(event.before), ...loadCells(event.during), ''],
      ...[
        event.killed?.join(',') ?? '',
        event.successor ?? '',
        takeoverMs === undefined ? '' : Math.round(10 * takeoverMs) / 10_000,
      ],
    ])
  }
  if (eventsLeftOut === 0) return

  const cells = COLUMNS.map((name) => (name === 'kinds' ? 'left_out' : ''))
  yield tsvLine([...cells, eventsLeftOut, ...KILL_COLUMNS.map(() => '')])
}

function loadCells(load: EventLoad | null): (number | string)[] {
  return [load?.opsPerSecond ?? '', load?.mibPerSecond ?? '', load?.p99Us ?? '']
}
