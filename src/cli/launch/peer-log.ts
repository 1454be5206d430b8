/** Reads the JSON log of a peer, on this machine or in the helper on a host. */

import { open } from 'node:fs/promises'
import type { LogEvent } from '../../agent/events.ts'
import { jsonIn } from '../../shared/json-in.ts'

type Name = LogEvent['event']

/** Returns the events with these names, in order. It skips a line that a full disk or a kill has damaged. */
export async function eventsIn<Wanted extends Name>(
  file: string,
  names: readonly Wanted[],
): Promise<Extract<LogEvent, { event: Wanted }>[]> {
  await using log = await open(file)
  const events: Extract<LogEvent, { event: Wanted }>[] = []
  for await (const line of log.readLines()) {
    // Parsing every line of a long run would take CPU time from its load.
    if (!names.some((name) => line.includes(name))) continue
    const event = jsonIn(line) as (typeof events)[number] | undefined
    if (event !== undefined && names.includes(event.event)) events.push(event)
  }
  return events
}
