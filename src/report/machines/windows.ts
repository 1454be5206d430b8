/** Works out what the machines did in the parts of windows, from a stream of their readings. Pure. */

import type { MachineRow } from '../../work/machines/sample.ts'
import type { TimedStage } from '../window/run-times.ts'
import type { WindowFigures, WindowPart, Windows } from '../window/types.ts'
import { type OwnTime, ownTimesOf } from './own-times.ts'
import { rowFiguresOf } from './row-figures.ts'
import { lacksOf } from './sentences.ts'
import { MachineTallies, MachineTally } from './tally.ts'
import type { RowFigures, Side } from './types.ts'

/** Takes the readings of a run, in any order, and keeps only sums. */
export class WindowMachines {
  readonly #windows: Windows
  readonly #stages: ReadonlyMap<number, TimedStage>
  /** By sequence. */
  readonly #ofStages = new Map<number, MachineTally>()
  readonly #ofParts = new Map<WindowPart, MachineTally>()
  /** Windows may overlap, so each has tallies of its own. */
  readonly #tallies: readonly MachineTallies[]

  constructor(windows: Windows, stages: readonly TimedStage[]) {
    this.#windows = windows
    this.#stages = new Map(stages.map((stage) => [stage.summary.sequence, stage]))
    const times = ownTimesOf(stages)

    for (const part of windows.windows.flatMap(({ parts }) => parts)) {
      const whole = times.get(part.sequence)
      const own = whole && timeOfPart(part, whole)
      if (whole === undefined || own === undefined || own.until <= own.from) continue

      this.#ofStages.set(part.sequence, new MachineTally([whole]))
      this.#ofParts.set(part, new MachineTally([own]))
    }

    const ofWindows = windows.windows.map(({ parts }) => parts.flatMap((part) => this.#ofParts.get(part) ?? []))
    this.#tallies = [[...this.#ofStages.values()], ...ofWindows].map((tallies) => new MachineTallies(tallies))
  }

  add(side: Side, row: MachineRow): void {
    for (const tallies of this.#tallies) tallies.add(side, row)
  }

  /** Returns the windows with the figures of the machines. `servers`: all that `--servers` named. */
  windows(servers: readonly string[]): Windows {
    const windows = this.#windows.windows.map((window) => ({
      ...window,
      parts: window.parts.map((part) => this.#withMachines(part, servers)),
    }))
    return { ...this.#windows, windows }
  }

  #withMachines(part: WindowPart, servers: readonly string[]): WindowPart {
    const [own, ofStage] = [this.#ofParts.get(part), this.#ofStages.get(part.sequence)]
    if (own === undefined || ofStage === undefined) return part

    const lacksWork = part.gaps.some(({ isUnknown }) => isUnknown)
    const stageLacksWork = this.#stages.get(part.sequence)?.summary.missing.length !== 0
    const window = figuresIn(own, lacksWork ? null : part.window, servers)
    const whole = figuresIn(ofStage, stageLacksWork ? null : part.whole, servers)

    const lacks = window.servers === null ? [] : lacksOf(window.servers).map(([what, so]) => `${what}. ${so}.`)
    return { ...part, machines: { window, whole }, notes: [...part.notes, ...lacks] }
  }
}

function timeOfPart({ from, until, isWarmup }: WindowPart, measured: OwnTime): OwnTime {
  if (!isWarmup) return { ...measured, from: Math.max(from, measured.from), until: Math.min(until, measured.until) }

  const warmup = { from, until: Math.min(until, measured.from) }
  return { ...warmup, clear: warmup }
}

function figuresIn(tally: MachineTally, load: WindowFigures | null, servers: readonly string[]): RowFigures {
  const done = load && {
    ops: load.opsPerSecond * tally.seconds,
    bytes: load.mibPerSecond * 2 ** 20 * tally.seconds,
  }
  return rowFiguresOf(tally, done, servers)
}
