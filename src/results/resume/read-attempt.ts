/** Reads what a result folder knows about a plan that is to be resumed. It writes nothing. */

import type { Decision, ReleaseDecision, StageReport } from '../../barrier/mod.ts'
import type { RunSummary } from '../../criteria/mod.ts'
import { isRemote } from '../../shared/uri.ts'
import { TOPICS } from '../../work/kinds/topics.ts'
import type { Life } from '../../work/life.ts'
import { damageError } from '../folder/damage.ts'
import { reportsToJoin } from '../folder/editions/join.ts'
import { readHeard } from '../folder/heard-log.ts'
import { inspect } from '../folder/inspect.ts'
import { initOf } from '../folder/journal.ts'
import { restoredFrom, restoreInMemory } from '../folder/rebuild.ts'
import { ResultsSoFar } from '../folder/so-far.ts'
import { type DecisionLine, newestProcesses, type PlanRecord } from '../reports/plan-record.ts'
import { decodeReport, ifReadable } from '../reports/stage-report.ts'
import { firstUnreleased, hasEndedCleanly, removalsSeen } from './interrupted.ts'
import type { Past } from './past.ts'

export interface ReadAttempt {
  readonly summary: RunSummary
  readonly start: DecisionLine
  readonly past: Past
}

/**
 * Reads from a result folder what is needed to resume its plan: the summary, the start, and the finished iterations. `others`:
 * folders of the same plan that may have newer editions. Throws ResultsError.
 */
export async function readAttempt(dir: string, others: readonly string[] = []): Promise<ReadAttempt> {
  const found = await inspect(dir)
  if (found.lost.length > 0) throw damageError(dir, found.lost)

  const init = (await initOf(dir)) ?? restoredFrom(dir, found).init
  const results = new KeptReleases(init.runId, init.start, init.outline)
  const end = await restoreInMemory(results, dir, found)
  for (const report of others.length === 0 ? [] : await reportsToJoin(dir, others)) results.addUndelivered(report)
  const summary = results.summary(end)

  const heard = await readHeard(dir)
  const states = TOPICS.filter(({ state }) => state?.inResult === undefined).flatMap((topic) =>
    heard.statesOf(topic).map((message) => {
      const later = topic.state?.afterRun?.(message, lifeOf(summary, init.start.startAt, topic.authorOf?.(message)))
      return { topic: topic.name, message: later ?? message }
    }),
  )
  const releases = results.releases.map((release) => keptOf(release, found.lines[release.sequence] as DecisionLine))
  const servers = summary.storage.filter(({ uri }) => isRemote(uri))
  const removals = { seen: removalsSeen(summary), taken: takenIn(results, summary) }
  const past = { releases, states, servers, mounts: mountsIn(results), removals }

  return { summary, start: found.lines[0] as DecisionLine, past }
}

/** Returns when a run was alive, by the clock of one agent. An agent that was killed has given a sign of life every second. */
function lifeOf({ stages }: RunSummary, startAt: number, agent: string | undefined): Life {
  const all = stages.flatMap(({ agents }) => agents)
  const until = all.reduce((last, { endedAt, offsetMs }) => Math.max(last, endedAt + offsetMs), startAt)
  const { offsetMs = 0 } = all.findLast(({ name }) => name === agent) ?? {}
  return { from: startAt - offsetMs, until: until - offsetMs }
}

function mountsIn({ stages }: PlanRecord): Past['mounts'] {
  const told = stages
    .flatMap(newestProcesses)
    .flatMap(({ agent, about, result: { mounts } }) => (mounts ? { agent, host: about.host, all: mounts } : []))
  return [...new Map(told.map((one) => [one.agent, one])).values()]
}

/** Only the final reports of a clean end say how far the deletes have come. */
function takenIn({ stages }: PlanRecord, summary: RunSummary): Past['removals']['taken'] {
  const first = firstUnreleased(summary)
  const [stage, next] = stages.filter(({ sequence }) => sequence >= first)
  if (stage?.sequence !== first || next !== undefined || stage.members.length < summary.agents.length) return null

  const finals = hasEndedCleanly(summary) ? newestProcesses(stage).filter(({ result }) => !result.soFar) : []
  return finals.flatMap(({ agent, result: { taken } }) => (taken === undefined ? [] : { agent, counts: taken }))
}

class KeptReleases extends ResultsSoFar {
  readonly releases: ReleaseDecision[] = []

  override add(decision: Decision, unilateral: boolean, waitedMs: number): number[] {
    if (decision.kind === 'release') this.releases.push(decision)

    // An abort may bring late reports of released iterations, and only releases are carried on.
    const last = this.releases.at(-1)
    if (decision.kind === 'abort' && last !== undefined) {
      const late = decision.reports.filter(({ sequence }) => sequence < decision.sequence)
      this.releases.splice(-1, 1, { ...last, reports: [...last.reports, ...late] })
    }
    return super.add(decision, unilateral, waitedMs)
  }
}

/** Folders don't keep who was ready, or which reports were editions. The reports themselves show it. */
function keptOf(release: ReleaseDecision, line: DecisionLine): Past['releases'][number] {
  const reports = release.reports.map(withStatus)
  const finals = reports.filter(({ sequence, serial }) => sequence === line.sequence && serial === undefined)
  const finished = new Set([...finals.map(({ name }) => name), ...(line.returned ?? [])])

  return { line, reports, ready: line.members.filter((name) => line.policy !== 'best_effort' || finished.has(name)) }
}

function withStatus(report: StageReport): StageReport {
  const result = ifReadable(decodeReport, report.payload)?.result
  const isEdition = result === undefined || result.soFar !== undefined || result.code === 'CANCELLED'
  return { ...report, status: result?.status ?? 'failed', ...(isEdition && { serial: 1 }) }
}
