/** Simulates drivers that keep editions: they send them to witnesses over the same faulty network, and stop or deposit on request. */

import type { Member, Output, PlanRef, StageReport } from '../../src/barrier/mod.ts'
import type { Cluster } from './cluster.ts'
import type { Proc, Watcher } from './proc.ts'

export interface WitnessOptions {
  /** Time between two editions. */
  readonly everyMs: number
  /** The hosts that get a process's editions. */
  readonly hostsOf: (proc: Proc) => readonly string[]
  /** How long a stage takes to stop; may be infinite. */
  readonly stopMs: (proc: Proc) => number
  /** Size of an edition. Default: small. */
  readonly chars?: number
}

type Work = Pick<StageReport, 'sequence' | 'peer' | 'incarnation'>

const DEPOSIT_MS = 2000
/** The serials of a make-up begin after its pass times this, so that one number orders all editions. */
export const SERIALS_PER_PASS = 1_000_000

/** Each payload starts with the name of its work, so the rules can tell whose it is. */
export function nameOfWork(plan: PlanRef, { peer, incarnation, sequence }: Work): string {
  return `${peer}/${incarnation}/${plan.uid}/${sequence}`
}

export function isDeposit({ payload }: StageReport): boolean {
  return payload.endsWith(' deposited')
}

export class Witnesses implements Watcher {
  readonly #cluster: Cluster
  readonly #options: WitnessOptions
  /** By holder and work: the highest serial. */
  readonly #serials = new Map<Proc, Map<string, number>>()
  /** How the processes that wait for an acknowledgement end. */
  readonly #endings = new Map<Proc, () => void>()

  constructor(cluster: Cluster, options: WitnessOptions) {
    this.#cluster = cluster
    this.#options = options
  }

  booted(proc: Proc): void {
    this.#serials.set(proc, new Map())
    this.#cluster.after(0, () => this.#cluster.arrive(proc, { type: 'keeps_editions' }))
  }

  fed(): void {}

  carried(proc: Proc, output: Output): void {
    if (output.type === 'run_stage' && output.late?.mayWork !== false) {
      this.#publish(proc, output.makeUp === undefined ? 0 : output.makeUp.pass * SERIALS_PER_PASS + 1)
    }
    if (output.type === 'editions_wanted') this.#answer(proc, output)
    if (output.type === 'stop_stage') this.#stop(proc)
    if (output.type === 'deposited') this.#cluster.after(0, () => this.#endings.get(proc)?.())
  }

  /** -1 if it holds none. */
  serialAt(holder: Proc, plan: PlanRef, work: Work): number {
    return this.#serials.get(holder)?.get(nameOfWork(plan, work)) ?? -1
  }

  /** Ends the running stage as `--kill` or SIGTERM does. Calls `end` once a member holds the report, or after 2 s. */
  deposit(proc: Proc, end: () => void): void {
    const { stage, member } = proc
    if (stage === null) return end()
    proc.stage = null
    this.#endings.set(proc, end)
    this.#cluster.after(DEPOSIT_MS, end)
    const payload = `${nameOfWork(stage.plan, { ...member, ...stage })} deposited`
    this.#cluster.arrive(proc, { type: 'deposit', ...stage, status: 'ok', payload })
  }

  #publish(proc: Proc, serial: number): void {
    const { stage } = proc
    this.#cluster.after(this.#options.everyMs, () => {
      if (stage === null || proc.stage !== stage) return
      if (proc.state === 'up') this.#send(proc, nameOfWork(stage.plan, { ...proc.member, ...stage }), serial)
      this.#publish(proc, serial + 1)
    })
  }

  #send(proc: Proc, work: string, serial: number): void {
    const cluster = this.#cluster
    const keep = (holder: Proc): void => {
      const serials = this.#serials.get(holder)
      serials?.set(work, Math.max(serial, serials.get(work) ?? -1))
    }
    keep(proc)
    for (const host of this.#options.hostsOf(proc)) {
      const witness = cluster.procOn(host)
      if (witness === undefined || !cluster.network.passes(proc.host, host)) continue
      for (const delay of cluster.network.fates()) cluster.after(delay, () => keep(witness))
    }
  }

  /** It also offers editions that the leader has: the core must hold them back. */
  #answer(proc: Proc, request: Extract<Output, { type: 'editions_wanted' }>): void {
    const reports = request.wanted.flatMap((wanted) => this.#edition(proc, request.plan, wanted) ?? [])
    this.#cluster.after(0, () => this.#cluster.arrive(proc, { ...request, type: 'editions', reports }))
  }

  #edition(holder: Proc, plan: PlanRef, work: Member & Work): StageReport | null {
    const serial = this.serialAt(holder, plan, work)
    if (serial < 0) return null
    const { peer, name, incarnation, sequence } = work
    const payload = `${nameOfWork(plan, work)} ${serial} `.padEnd(this.#options.chars ?? 0, '.')
    const pass = Math.floor(serial / SERIALS_PER_PASS)
    return { peer, name, incarnation, sequence, serial, status: 'ok', payload, ...(pass > 0 && { pass }) }
  }

  #stop(proc: Proc): void {
    const { stage } = proc
    const stopMs = this.#options.stopMs(proc)
    if (stage === null || !Number.isFinite(stopMs)) return
    const finish = (): void => {
      if (proc.state === 'paused') proc.backlog.push(finish)
      if (proc.state !== 'up' || proc.stage !== stage) return
      proc.stage = null
      const payload = `${nameOfWork(stage.plan, { ...proc.member, ...stage })} stopped`
      this.#cluster.feed(proc, { type: 'ready', ...stage, status: 'failed', payload })
    }
    this.#cluster.after(stopMs, finish)
  }
}
