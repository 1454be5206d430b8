/** What the charts of the machines draw. Data only, so that the page's code can be checked against it. */

import type { MachineFigure } from '../../work/machines/figures.ts'

/** One value for each interval of the stage's `StageSeries`; null where nothing is known. */
export type MachineValues = readonly (number | null)[]

/** One figure of the clients or of the servers in one stage. */
export interface FigureSeries {
  /** Each machine, if the side has so few that each can have a line. */
  readonly each?: readonly { readonly name: string; readonly values: MachineValues }[]
  readonly median: MachineValues
  readonly highest: MachineValues
  /** Which of `names` has the highest value. */
  readonly highestName: MachineValues
  /** A machine, with its disk or interface if the figure is about one: "store3 nvme2n1". */
  readonly names: readonly string[]
}

/** The figures that the clients or the servers have in one stage. */
export type SideSeries = Readonly<Partial<Record<MachineFigure, FigureSeries>>>

export type Side = 'clients' | 'servers'

export interface StageMachines extends Readonly<Record<Side, SideSeries>> {
  readonly sequence: number
}

/** A time in which servers weren't read. Times are seconds after the report's origin. */
export interface ServerGap {
  readonly from: number
  readonly to: number
  readonly names: readonly string[]
  readonly reason: string
}

export interface MachinesOverTime {
  /** How many machines there are, also those without a value. */
  readonly counts: Readonly<Record<Side, number>>
  readonly stages: readonly StageMachines[]
  /** In order of time. */
  readonly gaps: readonly ServerGap[]
  /** How many more there were. */
  readonly gapsLeftOut: number
  /** How many lines of the servers' file couldn't be read. */
  readonly damagedLines: number
}
