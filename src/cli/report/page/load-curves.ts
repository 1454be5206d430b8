/** A chart for each load curve, with what it shows in one sentence. */

import { plural } from '../../shared/format.ts'
import type { CurveReport, ReportData } from '../types.ts'
import { curveChart } from './curve-chart.ts'
import { meaningOf } from './curve-text.ts'
import { fill, h, type Part } from './dom.ts'

export function loadCurves(): Part<ReportData> {
  const element = h('div')
  const known = new Map<string, { readonly block: HTMLElement; update(curve: CurveReport): void }>()
  return {
    element,
    update({ loadCurves: curves }: ReportData) {
      const blocks = curves.map((curve) => {
        const key = `${curve.points[0]?.sequence}`
        const one = known.get(key) ?? curveBlock(curve)
        known.set(key, one)
        one.update(curve)
        return one.block
      })
      if (blocks.length !== element.children.length) fill(element, blocks)
    },
  }
}

function curveBlock({ name, setting }: CurveReport): { block: HTMLElement; update(curve: CurveReport): void } {
  const title = `${name}: latency by rate, one point for each ${setting}`
  const chart = curveChart(title)
  const meaning = h('p', { class: 'muted' })
  return {
    block: h('div', { class: 'chart' }, h('div', { class: 'chart-head' }, h('h3', {}, title)), chart.element, meaning),
    update(curve: CurveReport) {
      chart.update(linesOf(curve))
      meaning.textContent = meaningOf(curve)
    },
  }
}

function linesOf({ points, knee }: CurveReport): {
  label: 'p50' | 'p99'
  index: number
  points: { x: number; y: number; text: string; strong: boolean }[]
}[] {
  const percentiles = [
    ['p99', 'p99Us'],
    ['p50', 'p50Us'],
  ] as const
  return percentiles.map(([label, key], index) => ({
    label,
    index,
    points: points.map((point) => ({
      x: point.opsPerSecond,
      y: point[key],
      // The other line has the same steps below.
      text:
        index > 0
          ? ''
          : point.value + (point.agents === points[0]?.agents ? '' : ` (${plural(point.agents, 'agent')})`),
      strong: index === 0 && point.sequence === knee,
    })),
  }))
}
