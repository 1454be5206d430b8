/** What the charts of the machines draw. Data only, so that the page's code can be checked against it. */

/**
 * `cpu`, `core` (the busiest one), `link` and `retransmits` are shares, 0..1. `network` takes the place of `link` if the speed is unknown.
 * It is in MiB/s, like `diskRead` and `diskWritten`. `diskTime` (the slowest disk's) and `nfsRoundTrip` are µs for an operation.
 */
export type MachineFigure =
  'cpu' | 'core' | 'link' | 'network' | 'retransmits' | 'diskRead' | 'diskWritten' | 'diskTime' | 'nfsRoundTrip'

/** One value for each interval of the stage's `StageSeries`; null where nothing is known. */
export type MachineValues = readonly (number | null)[]

/** One figure of the clients or of the servers in one stage. */
export interface FigureSeries {
  /** The machines with a value, if the side has so few that each can have a line. */
  readonly each?: readonly { readonly name: string; readonly values: MachineValues }[]
  readonly median: MachineValues
  readonly highest: MachineValues
  /** Which of `names` has the highest value. */
  readonly highestName: MachineValues
  /** A machine, with its disk or interface if the figure is about one: "store3 nvme2n1". */
  readonly names: readonly string[]
}

/** The clients or the servers in one stage. */
export interface SideSeries {
  /** How many machines there are, also those without a value. */
  readonly count: number
  readonly figures: Readonly<Partial<Record<MachineFigure, FigureSeries>>>
}

export interface StageMachines {
  readonly sequence: number
  readonly clients?: SideSeries
  readonly servers?: SideSeries
}

/** A time in which a server couldn't be read. Times are seconds after the report's origin. */
export interface ServerGap {
  readonly from: number
  readonly to: number
  /** With the server's name. */
  readonly text: string
}

export interface MachinesOverTime {
  readonly stages: readonly StageMachines[]
  /** In order of time. */
  readonly gaps: readonly ServerGap[]
  /** How many more there were. */
  readonly gapsLeftOut: number
}
