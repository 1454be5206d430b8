/** When agents were absent from the load of an iteration. Pure. */

import { type Absence, type Disturbance, isReleased, type StageSummary } from '../../criteria/mod.ts'

/**
 * Returns a disturbance for each period in which an agent was absent from an iteration's load, because it was lost or started late. `away`:
 * the absences that barriers have timed. Without such a time, an agent is absent from the end of its known work.
 */
export function absencesIn(stage: StageSummary, away: readonly Absence[]): Disturbance[] {
  const { sequence, agents, returned = [] } = stage
  const startAt = Math.min(...agents.map(({ startedAt, offsetMs }) => startedAt + offsetMs))
  const since = (at: number): number => Math.max(0, Math.round(at - startAt))
  const endMs = Math.max(
    Math.round(1000 * stage.seconds),
    // `seconds` lacks the warm-up.
    ...(agents.some(({ processes }) => processes) ? agents.map((one) => since(one.endedAt + one.offsetMs)) : []),
  )

  const absent = absentNames(stage)
  // Such an agent was never lost: it has only missed the common start.
  const atStart = agents.flatMap(({ name, lateByMs }): Disturbance[] => {
    if (lateByMs === undefined || absent.includes(name) || !isReleased(stage) || returned.includes(name)) return []
    const ms = Math.round(Math.min(lateByMs, endMs))
    return [{ kind: 'absence', agents: [name], op: null, fromMs: 0, ms, isOpen: false }]
  })

  const ofLosses = absent.flatMap((name) => {
    const timed = away.filter(
      ({ agent, lostIn, backIn, isResumed }) =>
        agent === name && (lostIn === sequence || (backIn === sequence && !isResumed)),
    )
    const own = agents.find((one) => one.name === name)
    const knownMs = own?.processes?.at(-1)?.untilMs ?? 0
    const untimed = { from: startAt + knownMs, until: null, backIn: returned.includes(name) ? sequence : null }

    return (timed.length > 0 && agents.length > 0 ? timed : [untimed]).map(({ from, until, backIn }): Disturbance => {
      const fromMs = agents.length === 0 ? 0 : since(from)
      const isOpen = backIn !== sequence
      const untilMs = isOpen || until === null ? endMs : since(until)
      return { kind: 'absence', agents: [name], op: null, fromMs, ms: Math.max(0, untilMs - fromMs), isOpen }
    })
  })
  return [...atStart, ...ofLosses]
}

function absentNames(stage: StageSummary): string[] {
  const { agents, counted, missing, absent, excluded } = stage
  // An abort stops everybody: its stragglers were at work, and a report that it lacks shows no absence.
  const wentOn = isReleased(stage)
  const gone = excluded.filter(({ reason }) => reason !== 'failed' && (wentOn || reason !== 'straggler'))
  // An agent that is lost at the barrier has done all its work.
  const wasThere = (name: string): boolean =>
    counted.includes(name) && agents.some((one) => one.name === name && one.lateByMs === undefined)

  const names = [...(wentOn ? missing : []), ...absent, ...gone.map(({ name }) => name)]
  return [...new Set(names)].filter((name) => !wasThere(name))
}
