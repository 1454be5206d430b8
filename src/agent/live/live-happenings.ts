/**
 * What has happened in the running stage, each with its own times: stalls, errors, commands, and lost or silent agents. An edition (a
 * process's results so far) has exact times. What came after it is known from progress reports, to a second. All times are ms since the start
 * of the load, and `isOpen` means that a happening still lasts. No clock.
 */

import { type Happening, happeningsOfProcess } from '../../results/mod.ts'
import type { AgentStage } from '../../results/reports/plan-record.ts'
import { knownSpanOf } from '../../results/reports/processes.ts'
import type { Row } from '../../work/results/rows.ts'
import type { Action } from '../../work/timed-command.ts'
import type { StageProgress } from '../../work/types.ts'
import type { AgentView } from '../control/progress.ts'
import { reportSecondsOf } from '../control/totals.ts'

/** The agents share this limit on the happenings from progress reports. A full list drops its shortest one. */
const KEPT_MAX = 20_000
const KEPT_OF_AGENT_MIN = 20
/** A decision records silences from this length on, ms. */
const SILENCE_MS_MIN = 5000

interface Process {
  readonly agent: string
  /** It is known to have worked between these times of the load. */
  fromMs: number
  untilMs: number
  fromProgress: Happening[]
  /** Its last edition covers the time up to `editionUntilMs`, and replaces what the progress reports said about that time. */
  fromEdition: readonly Happening[]
  editionUntilMs: number
  /** Its last edition says that `--kill` ends it. */
  isKilled?: boolean
}

export class StageHappenings {
  /** By peer ID. */
  readonly #processes = new Map<string, Process>()
  /** By agent, in order of time. */
  readonly #silences = new Map<string, Happening[]>()
  readonly #reportMs: number
  readonly #listMax: number

  constructor(agents: number) {
    this.#reportMs = 1000 * reportSecondsOf(agents)
    this.#listMax = Math.max(KEPT_OF_AGENT_MIN, KEPT_MAX / Math.max(1, agents))
  }

  /** Notes the stall and the errors of a progress report. `work`: since the report before it, if that was heard. */
  hear(peer: string, agent: string, { seconds, waiting }: StageProgress, work: Row | null): void {
    if (seconds === 0) return
    const nowMs = 1000 * seconds
    const process = this.#processOf(peer, agent, Math.max(0, nowMs - this.#reportMs))
    process.untilMs = Math.max(process.untilMs, nowMs)

    const agents = [agent]
    if (waiting !== undefined) {
      const fromMs = Math.max(0, nowMs - waiting.pausedMs)
      const pause = { kind: 'pause', agents, op: waiting.kinds[0] ?? null, fromMs, ms: nowMs - fromMs } as const
      this.#extend(process.fromProgress, pause, 0)
    }
    if (work !== null && work.errors > 0) {
      const fromMs = 1000 * work.from
      const errors = { kind: 'errors', agents, fromMs, ms: nowMs - fromMs, failed: work.errors } as const
      this.#extend(process.fromProgress, errors, 2 * this.#reportMs)
    }
  }

  /** Takes the happenings of an edition in place of all that was known about its process until then. */
  read(edition: AgentStage): void {
    const { process: peer, agent, result, commands = [] } = edition
    const { fromMs, untilMs } = knownSpanOf(result)
    const process = this.#processOf(peer, agent, fromMs)
    if (untilMs < process.editionUntilMs) return

    process.fromEdition = [
      ...happeningsOfProcess(edition),
      ...(result.actions ?? []).map((action) => commandOf(action, [agent])),
      ...commands.map((action) => commandOf(action, [])),
    ]
    process.isKilled = edition.killedBy !== undefined
    process.editionUntilMs = untilMs
    process.fromMs = fromMs
    process.untilMs = Math.max(process.untilMs, untilMs)
    process.fromProgress = process.fromProgress.filter((one) => endOf(one) > untilMs)
  }

  /** Notes which agents don't answer the leader. `nowMs`: how long the load has run. */
  noteSilent(agents: readonly AgentView[], nowMs: number): void {
    for (const { name, state, silentMs = 0 } of agents) {
      if (state !== 'working' || silentMs < SILENCE_MS_MIN) continue
      const silences = this.#silences.getOrInsert(name, [])
      const fromMs = Math.max(0, nowMs - silentMs)
      this.#extend(silences, { kind: 'silence', agents: [name], fromMs, ms: nowMs - fromMs }, 0)
    }
  }

  /** Returns the agents whose newest process is ended by `--kill`. */
  killed(): Set<string> {
    const newest = new Map([...this.#processes.values()].map(({ agent, isKilled }) => [agent, isKilled]))
    return new Set([...newest.keys()].filter((agent) => newest.get(agent)))
  }

  /** Returns all that is known. `nowMs`: how long the load has run. */
  all(agents: readonly AgentView[], nowMs: number): Happening[] {
    const byAgent = Map.groupBy(this.#processes.values(), ({ agent }) => agent)
    return agents.flatMap(({ name, state, silentMs }) => {
      const processes = (byAgent.get(name) ?? []).sort((a, b) => a.fromMs - b.fromMs)
      const silences = (this.#silences.get(name) ?? []).map((one, at, { length }) => ({
        ...one,
        isOpen: at === length - 1 && silentMs !== undefined && endOf(one) > nowMs - silentMs,
      }))
      return [
        ...processes.flatMap((one) => this.#happeningsOf(one, state === 'working' && one === processes.at(-1))),
        ...silences,
        ...lossesOf(name, processes, state === 'dead' ? nowMs : null),
      ]
    })
  }

  /** Returns a process's happenings: those of its edition, and those heard after it. Both may have a part of one stall, which are joined later. */
  #happeningsOf({ fromProgress, fromEdition, editionUntilMs, untilMs }: Process, isWorking: boolean): Happening[] {
    const later = fromProgress.flatMap((one): Happening[] => {
      if (endOf(one) <= editionUntilMs) return []

      // The edition has counted the errors up to its end, so only their later share remains. A stall keeps its start.
      const fromMs = one.kind === 'pause' ? one.fromMs : Math.max(one.fromMs, editionUntilMs)
      const ms = endOf(one) - fromMs
      const failed = one.failed === undefined ? {} : { failed: Math.round((one.failed * ms) / one.ms) }
      return [{ ...one, ...failed, fromMs, ms, isOpen: isWorking && endOf(one) >= untilMs }]
    })
    const isEditionRecent = isWorking && untilMs - editionUntilMs < 2 * this.#reportMs
    return [...fromEdition.map((one) => ({ ...one, isOpen: one.isOpen === true && isEditionRecent })), ...later]
  }

  #processOf(peer: string, agent: string, fromMs: number): Process {
    return this.#processes.getOrInsertComputed(peer, () => ({
      agent,
      fromMs,
      untilMs: 0,
      fromProgress: [],
      fromEdition: [],
      editionUntilMs: 0,
    }))
  }

  /** Appends a happening, or joins it with the last of its kind if that ended at most `slackMs` before it. */
  #extend(list: Happening[], next: Happening, slackMs: number): void {
    const at = list.findLastIndex(({ kind }) => kind === next.kind)
    const last = list[at]
    if (last !== undefined && next.fromMs <= endOf(last) + slackMs) {
      const failed = next.failed === undefined ? {} : { failed: next.failed + (last.failed ?? 0) }
      list[at] = { ...last, ...failed, ms: Math.max(last.ms, endOf(next) - last.fromMs) }
      return
    }

    if (list.length >= this.#listMax) {
      const shortestMs = Math.min(...list.map(({ ms }) => ms))
      const shortest = list.findIndex(({ ms }) => ms === shortestMs)
      list.splice(shortest, 1)
    }
    list.push(next)
  }
}

/** `agents`: where it ran; none for the submitter. */
function commandOf({ name, atMs, ms }: Action, agents: readonly string[]): Happening {
  return { kind: 'command', name, agents, fromMs: atMs, ms }
}

function endOf({ fromMs, ms }: Happening): number {
  return fromMs + ms
}

/**
 * Returns the times between the processes of an agent. `lostUntilMs`: now, if the last one is lost too. A process that `--kill` has ended had
 * done its work, so nothing is missing after it.
 */
function lossesOf(agent: string, processes: readonly Process[], lostUntilMs: number | null): Happening[] {
  return processes.flatMap(({ untilMs: fromMs, isKilled }, at): Happening | [] => {
    const successor = processes[at + 1]
    const untilMs = successor?.fromMs ?? lostUntilMs
    if (untilMs === null) return []
    if (isKilled) return { kind: 'kill', agents: [agent], fromMs, ms: 0 }
    return { kind: 'loss', agents: [agent], fromMs, ms: Math.max(0, untilMs - fromMs), isOpen: successor === undefined }
  })
}
