/** The chart of a sweep, with the lists from which the reader chooses its figure and its axes. */

import type { ShownSweep } from '../../study/chart-types.ts'
import { type Child, h } from '../dom.ts'
import { buttons, dropDown } from '../view.ts'
import { curveChart } from './curve-chart.ts'
import {
  type Across,
  choicesAcross,
  figuresFor,
  joinedPhases,
  sweepChart,
  usualAcross,
  usualFigure,
  usualOnly,
} from './sweep-view.ts'

const PHASES = Object.entries({ together: 'Phases in one chart', apart: 'A chart for each' })
const SCALES = Object.entries({ auto: 'Auto', linear: 'Linear', log: 'Logarithmic' })

/**
 * Returns a function for each chart of these sweeps, which draws it, and the buttons that join phases into one chart, if some can be
 * joined. `source`: what was tested, for the line below each title.
 */
export function sweepCharts(sweeps: readonly ShownSweep[], source = ''): [(() => HTMLElement)[], Child] {
  const joined = joinedPhases(sweeps)
  // Phases that have several lines themselves would crowd one chart.
  const arePlain = sweeps.every(
    ({ axes, points }) => axes.length === 1 && points.every(({ group }) => group === points[0]?.group),
  )
  const [phases, control] = buttons('Phases', PHASES, arePlain ? 'together' : 'apart')

  const charts = (phases === 'together' ? joined : sweeps).map(
    (sweep, at) => () => chosenChart(sweep, `${phases}-${at}`, { source }),
  )
  return [charts, joined.length < sweeps.length && h('div', { class: 'controls' }, control)]
}

/**
 * Draws the chart of a sweep as the reader has chosen it, with drop-down lists for its figure, axes and scale. `id` must be unique on the
 * page. `before`: further controls, which come first.
 */
export function chosenChart(
  sweep: ShownSweep,
  id: string,
  { before = null, source = '' }: { before?: Child; source?: string },
): HTMLElement {
  const [across, acrossControl] = chosenAcross(sweep, id)

  // Lists with other entries get other IDs, so that each keeps its own choice.
  const figures = figuresFor(sweep, across)
  const usual = usualFigure(sweep, across)
  const names = figures.map(({ metric, title }) => [metric, title] as const)
  const [metric, figureControl] = dropDown(
    `${id}-${across.isByRate ? 'latency' : 'figure'}`,
    'Show',
    names,
    usual.metric,
  )

  const others = usualOnly(sweep, across.axis).map((usually, axis) =>
    axis === across.axis ? null : chosenValue(sweep, axis, usually, `${id}-${across.axis}-${axis}`),
  )
  const [scale, scaleControl] = dropDown(`${id}-scale`, 'Scale', SCALES, 'auto')

  const chart = sweepChart(sweep, {
    ...across,
    figure: figures.find((figure) => figure.metric === metric) ?? usual,
    only: others.map((other) => other?.only ?? null),
    isLogarithmic: scale === 'auto' ? undefined : scale === 'log',
  })
  const load = [chart.load, source].filter(Boolean).join(' · ')
  return curveChart({ ...chart, load }, id, [
    before,
    figureControl,
    acrossControl,
    others.map((other) => other?.control),
    scaleControl,
  ])
}

function chosenAcross(sweep: ShownSweep, id: string): [Across, Child] {
  const all = choicesAcross(sweep)
  const keyOf = ({ axis, isByRate }: Across): string => (isByRate ? `rate-${axis}` : `${axis}`)
  const hasOneRate = all.filter(({ isByRate }) => isByRate).length === 1
  const names = all.map((one) => {
    const title = sweep.axes[one.axis]?.title ?? ''
    const rate = hasOneRate ? 'reached rate' : `reached rate, along ${title}`
    return [keyOf(one), one.isByRate ? rate : title] as const
  })

  const usual = usualAcross(sweep)
  const [key, control] = dropDown(`${id}-across`, 'By', names, keyOf(usual))
  return [all.find((one) => keyOf(one) === key) ?? usual, all.length > 1 && control]
}

/** `only`: null for a line for each value. */
function chosenValue(
  { axes }: ShownSweep,
  axis: number,
  usual: number | null,
  id: string,
): { only: number | null; control: Child } {
  const { title = '', values = [] } = axes[axis] ?? {}
  const names = [['all', 'a line for each'] as const, ...values.map(({ text }, at) => [`${at}`, text] as const)]
  const label = title.charAt(0).toUpperCase() + title.slice(1)

  const [chosen, control] = dropDown<string>(id, label, names, `${usual ?? 'all'}`)
  return { only: chosen === 'all' ? null : Number(chosen), control }
}
