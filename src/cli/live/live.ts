/** Makes the documents that the live page receives. */

import { now as clock, type Mesh } from '../../mesh/mod.ts'
import { timeShare, totalsOf } from '../control/progress.ts'
import { type PlanNow, type ReportData, type RunNow, reportOf, reportPage } from '../report/mod.ts'
import { compareNames } from '../shared/names.ts'
import { laneOf, openAgent } from './lanes.ts'
import type { RunWatch, Watched } from './watch.ts'

export interface LiveOptions {
  readonly mesh: Mesh
  readonly watch: RunWatch
  readonly runId: string
  readonly version: string
}

/** Name of the leader; null while there is none. A peer that has gone isn't the leader, even if no other is elected yet. */
export function leaderOf(mesh: Pick<Mesh, 'peerId' | 'peers' | 'status'>): string | null {
  const { leader } = mesh.status()
  if (leader === null || leader.peer === mesh.peerId) return leader?.name ?? null
  const isThere = mesh.peers().some(({ peerId, connected }) => peerId === leader.peer && connected)
  return isThere ? leader.name : null
}

export class LiveDocuments {
  readonly #options: LiveOptions
  /** Kept until its data change, because merging all histograms takes time. */
  #report: { readonly watched: Watched; readonly revision: number; readonly data: ReportData } | null = null

  constructor(options: LiveOptions) {
    this.#options = options
  }

  /** A report of the latest plan as a page of its own; null before the first plan. */
  page(): string | null {
    const { plan } = this.#options.watch
    return plan === null ? null : reportPage(plan.results().folder(plan.end(), plan.observed))
  }

  /** As JSON. `now` is null while it doesn't match the latest report. */
  document(kind: 'report' | 'now'): string | null {
    const document = kind === 'report' ? this.#reportNow() : this.#isStale() ? null : this.#now()
    return document === null ? null : JSON.stringify(document)
  }

  #isStale(): boolean {
    const { plan } = this.#options.watch
    return plan !== null && (this.#report?.watched !== plan || this.#report.revision !== plan.revision)
  }

  /** Null before the first plan. */
  #reportNow(): ReportData | null {
    const { watch, version } = this.#options
    const watched = watch.plan
    if (watched === null) return null
    const { revision } = watched
    if (this.#report === null || this.#isStale()) {
      const folder = watched.results().folder(watched.end(), watched.observed)
      this.#report = { watched, revision, data: reportOf(folder, { madeBy: version, isLive: true }) }
    }
    return this.#report.data
  }

  #now(): RunNow {
    const { mesh, runId: run, version } = this.#options
    const { term } = mesh.status()
    const peers = mesh
      .peers()
      .filter(({ role }) => role === 'agent')
      .map(({ name, runtime, version, connected }) => ({ name, runtime, version, connected }))
      .sort((a, b) => compareNames(a.name, b.name))
    return { run, node: mesh.name, version, peers, leader: leaderOf(mesh), term, plan: this.#plan() }
  }

  #plan(): PlanNow | null {
    const watched = this.#options.watch.plan
    if (watched === null || this.#report === null) return null
    const { view } = watched
    const { data: report } = this.#report
    const stage = view.stages[view.sequence - 1]
    if (view.end !== null || stage === undefined) return null
    const { sequence } = view
    const from = report.stages.at(-1)?.to ?? 0
    const seconds = (at: number) => from + Math.max(0, at - view.openedAt) / 1000
    const to = seconds(clock())
    const since = ({ peer }: { readonly peer: string }) => {
      const at = watched.changedAt.get(peer)
      return at === undefined ? undefined : seconds(at)
    }
    const lanes = { sequence, stage: stage.name, from, to, since }
    const { silence, pause } = totalsOf(view, clock())
    const byTime = timeShare(view, clock())
    return {
      plan: report.plan,
      seconds: to,
      notice: silence || pause,
      open: { sequence, ...stage, from, agents: view.agents.map((agent) => openAgent(agent, byTime)) },
      lanes: view.agents.map((agent) => laneOf(agent, lanes)),
      series: watched.samples.series(sequence, from),
    }
  }
}
