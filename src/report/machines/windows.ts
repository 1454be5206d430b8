/** Works out what the machines did in the parts of windows, from a stream of their readings. Pure. */

import type { MachineRow } from '../../work/machines/sample.ts'
import type { TimedStage } from '../window/run-times.ts'
import type { WindowFigures, WindowPart, Windows } from '../window/types.ts'
import { type OwnTime, ownTimesOf } from './own-times.ts'
import { type LoadDone, rowFiguresOf } from './row-figures.ts'
import { loadDoneIn } from './rows.ts'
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
    const summary = this.#stages.get(part.sequence)?.summary
    const done = summary === undefined ? null : loadDoneIn([summary])
    // A mix may change over time, so that of the whole stage can't stand in.
    const mix = done?.bytes === null ? null : part.transferred
    const window = figuresIn(own, lacksWork ? null : part.window, mix, servers)
    const whole = figuresIn(ofStage, done && part.whole, done?.bytes ?? null, servers)

    const lacks = window.servers === null ? [] : lacksOf(window.servers).map(([what, so]) => `${what}. ${so}.`)
    return { ...part, machines: { window, whole }, notes: [...part.notes, ...lacks] }
  }
}

function timeOfPart({ from, until, isWarmup }: WindowPart, measured: OwnTime): OwnTime {
  if (!isWarmup) return { ...measured, from: Math.max(from, measured.from), until: Math.min(until, measured.until) }

  const warmup = { from, until: Math.min(until, measured.from) }
  return { ...warmup, clear: warmup }
}

/** `mix` only says which share of the load's bytes was read, and which was written. */
function figuresIn(
  tally: MachineTally,
  load: WindowFigures | null,
  mix: LoadDone['bytes'],
  servers: readonly string[],
): RowFigures {
  if (load === null) return rowFiguresOf(tally, null, servers)

  const all = load.mibPerSecond * 2 ** 20 * tally.seconds
  const moved = mix === null ? 0 : mix.read + mix.written
  const bytes =
    mix === null || moved === 0 ? null : { read: (all * mix.read) / moved, written: (all * mix.written) / moved }
  return rowFiguresOf(tally, { ops: load.opsPerSecond * tally.seconds, bytes }, servers)
}
