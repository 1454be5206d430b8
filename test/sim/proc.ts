/** Types of the simulated world: peers, watchers and options. */

import type { BarrierCore, Input, Member, Output, PeerId, PlanRef, ReadyStatus } from '../../src/barrier/mod.ts'
import type { Clock } from './clock.ts'
import type { Absence } from './network.ts'
import type { Prng } from './prng.ts'

/** One running peer. A restarted host runs another one. */
export interface Proc {
  readonly host: string
  readonly member: Member
  readonly core: BarrierCore
  readonly clock: Clock
  state: 'up' | 'paused' | 'gone'
  /** Why it is gone: killed, its host lost power (so no connection closes), or left cleanly. */
  ending: 'kill' | 'power' | 'left' | null
  /** When it was last paused. */
  pause: Absence | null
  /** The peers that it believes to be connected to. */
  readonly links: Map<PeerId, Proc>
  /** Inputs that it handles after the pause. */
  readonly backlog: (() => void)[]
  timerAt: number | null
  timerNumber: number
  stage: { readonly plan: PlanRef; readonly sequence: number } | null
  steps: number
}

/** Sees all inputs and outputs. */
export interface Watcher {
  booted(proc: Proc): void
  fed(proc: Proc, input: Input): void
  carried(proc: Proc, output: Output): void
}

export interface StageRun {
  readonly durationMs: number
  readonly status: ReadyStatus
  /** Size of its results. Default: small. */
  readonly chars?: number
  /** It arms for this long, and then waits for the common start of its load, ms. Default: it starts as released. */
  readonly loadArmMs?: number | undefined
  /** It says once a second that it works, for this long, ms. Default: never. */
  readonly showsWorkMs?: number | undefined
}

export interface ClusterOptions {
  readonly prng: Prng
  readonly hosts: readonly string[]
  readonly stage: (proc: Proc, plan: PlanRef, sequence: number) => StageRun
  /** How long a peer takes to prepare for a plan, ms; may be infinite. Default: 0. */
  readonly armMs?: (proc: Proc) => number
  readonly trace: ((line: string) => void) | null
  /** Each host's own clock has an offset of up to this many ms, and a rate of 1 +- drift. */
  readonly clockOffsetMs: number
  readonly clockDrift: number
  /** Each message is converted to text and back, as on a network. */
  readonly copyMessages: boolean
  /** Two peers that can reach each other are connected within this time, ms. Default: 50. */
  readonly meetMs?: number
  /** No peer sees the processes of the others, so a refused connection is all that shows a crash. Default: false. */
  readonly areHostsApart?: boolean
  /** How late a peer's timer fires because it gets little processor time, ms. Default: less than 1. */
  readonly lateMs?: (proc: Proc) => number
  /** How much a host can send, and receive, per millisecond. Default: no limit. */
  readonly charsPerMs?: number
  /** With `charsPerMs`: what each message costs besides its size, ms. Default: 0. */
  readonly messageMs?: number | undefined
}
