/** Simulates the driver's work: preparing for a plan, running stages, producing results. */

import type { Output, PlanRef } from '../../src/barrier/mod.ts'
import type { Cluster } from './cluster.ts'
import type { ClusterOptions, Proc, StageRun } from './proc.ts'

export class Stages {
  readonly #world: Cluster
  readonly #options: Pick<ClusterOptions, 'armMs' | 'stage'>
  /** The loads that wait for their common start. */
  readonly #armed = new Map<Proc, (startAt: number) => void>()
  /** The end of each lease, by the own clock, and the work that waits for the next one. */
  readonly #leases = new Map<Proc, { readonly until: number; held?: () => void }>()

  constructor(world: Cluster, options: Pick<ClusterOptions, 'armMs' | 'stage'>) {
    this.#world = world
    this.#options = options
  }

  getReady(proc: Proc, plan: PlanRef): void {
    const armMs = this.#options.armMs?.(proc) ?? 0
    if (Number.isFinite(armMs)) this.#world.after(armMs, () => this.#world.arrive(proc, { type: 'armed', plan }))
  }

  run(proc: Proc, output: Extract<Output, { type: 'run_stage' }>): void {
    const { plan, sequence } = output
    const stage = { plan, sequence }
    proc.stage = stage
    this.#leases.delete(proc)
    const run = this.#options.stage(proc, plan, sequence)
    if (run.loadArmMs === undefined || output.makeUp !== undefined) return this.#work(proc, output, run)
    this.#armed.set(proc, (startAt) => this.#work(proc, { ...output, startAt }, run))
    this.#world.after(run.loadArmMs, () => {
      if (proc.stage === stage) this.#world.arrive(proc, { type: 'load_armed', ...stage })
    })
  }

  startLoad(proc: Proc, startAt: number): void {
    this.#armed.get(proc)?.(startAt)
  }

  renew(proc: Proc, until: number): void {
    const held = this.#leases.get(proc)?.held
    this.#leases.set(proc, { until })
    if (held !== undefined) this.#world.after(0, held)
  }

  #work(proc: Proc, output: Extract<Output, { type: 'run_stage' }>, run: StageRun): void {
    const { plan, sequence } = output
    const { durationMs, status, chars = 0, showsWorkMs = 0 } = run
    const { stage } = proc
    const leftMs = durationMs - (output.late?.byMs ?? 0)
    const isIdle = output.late !== undefined && (!output.late.mayWork || leftMs <= 0)
    const startAt = Math.max(this.#world.now, proc.clock.when(output.startAt))
    for (let ms = 200; ms < showsWorkMs; ms += 1000) {
      this.#world.at(startAt + ms, () => this.#world.arrive(proc, { type: 'working', plan, sequence }))
    }
    const finish = (): void => {
      if (proc.state === 'paused') proc.backlog.push(finish)
      if (proc.state !== 'up' || proc.stage !== stage) return

      const lease = this.#leases.get(proc)
      if (!isIdle && lease !== undefined && lease.until <= proc.clock.at(this.#world.now)) {
        lease.held = finish
        return
      }
      proc.stage = null
      const payload = isIdle ? '' : payloadOf(proc, output).padEnd(chars, '.')
      this.#world.feed(proc, { type: 'ready', plan, sequence, status: isIdle ? 'ok' : status, payload })
    }
    this.#world.at(isIdle ? this.#world.now : startAt + leftMs, finish)
  }
}

/** A peer's results of a stage, unique for each peer, stage and pass. */
function payloadOf(proc: Proc, { plan, sequence, makeUp }: Extract<Output, { type: 'run_stage' }>): string {
  return `${proc.member.peer}/${proc.member.incarnation}/${plan.uid}/${sequence}${makeUp ? ` pass ${makeUp.pass}` : ''}`
}
