/** A sweep as the page gets it. The page has no table of metrics, so it is told what the figures are. Data only. */

import type { Unit } from '../../criteria/answer-schema.ts'
import type { Sweep } from './types.ts'

export interface ChartFigure {
  readonly metric: string
  /** "IOPS", "p99 latency". */
  readonly title: string
  readonly unit: Unit
  readonly kind: 'rate' | 'latency' | 'other'
}

export interface ShownSweep extends Sweep {
  /** Those that the reader can choose. */
  readonly figures: readonly [ChartFigure, ...ChartFigure[]]
}
