/** A shell loop under one label, a list, and any split between the two are the same study. */

import { expect, it } from 'vitest'
import { compareMany, measurementsInCsv } from '../../src/report/mod.ts'
import { usualChart } from '../report/usual-chart.ts'
import { Prng } from '../sim/prng.ts'
import { BY_DEPTH, runOfLine, type Speed } from './studies.ts'

const PHASES = {
  's3://bucket': [
    'get',
    'put',
    'put get',
    'get put',
    'put stat delete',
    'get delete',
    'get get',
    'get:70,put:30',
    'put get --once',
  ],
  '/mnt/x': ['randread', 'write read', 'write read --once', 'randread:70,randwrite:30'],
}
const LISTS = {
  's3://bucket': { concurrency: [1, 8, 64], size: ['4k', '1m'], 'io-rate': [100, 200], agents: [1, 2] },
  '/mnt/x': { concurrency: [1, 8], 'block-size': ['4k', '1m'], jobs: [1, 4], depth: [1, 8], agents: [1, 2] },
}

type Lists = readonly (readonly [flag: string, values: readonly (string | number)[]])[]

function studyOf(random: Prng): { start: string; lists: Lists } {
  const target = random.pick(['s3://bucket', 's3://bucket', '/mnt/x'] as const)
  const all = Object.entries(LISTS[target])
  const lists = [...new Set([random.pick(all), random.pick(all)])]
  const flags = lists.map(([flag]) => flag)
  // A concurrency of 1 can't be divided.
  if (flags.includes('concurrency') && (flags.includes('jobs') || flags.includes('depth'))) return studyOf(random)

  const size = flags.includes('size') ? '' : ` --size ${target === '/mnt/x' ? '16m' : '4k'}`
  return { start: `${target} ${random.pick(PHASES[target])}${size}${random.chance(0.3) ? ' --repeat 2' : ''}`, lists }
}

/** `split` divides the values of a flag among lines. */
function linesOf(start: string, lists: Lists, split: (values: Lists[number][1]) => Lists[number][1][]): string[] {
  let lines = [start]
  for (const [flag, values] of lists)
    lines = lines.flatMap((line) => split(values).map((own) => `${line} --${flag} ${own}`))
  return lines
}

async function shapeOf(before: readonly string[], after: readonly string[]) {
  const faster: Speed = (load) => 2 * BY_DEPTH(load)
  const runs = []
  for (const line of before) runs.push(await runOfLine(line, 'before'))
  for (const line of after) runs.push(await runOfLine(line, 'after', faster))

  const comparison = compareMany(runs, { failAbove: 0.1 })
  const { rows, settings } = comparison.table
  const charts = [...comparison.drawn.sweeps.map(usualChart), ...comparison.drawn.percentiles]
  const [head = '', ...body] = measurementsInCsv(runs).trim().split('\r\n')
  const stepAt = head.split(',').indexOf('step')

  return {
    rows: rows.map(({ stage, title, op, metric, role, cells }) =>
      [stage, title, op, metric, role, ...cells.map((cell) => cell?.value.toPrecision(6))].join(' | '),
    ),
    charts: JSON.parse(JSON.stringify(charts, (_, one) => (typeof one === 'number' ? one.toPrecision(6) : one))),
    settings,
    columns: head,
    steps: [
      ...new Set(
        body.map((row) =>
          row
            .split(',')
            .slice(stepAt - 1, stepAt + 1)
            .join(),
        ),
      ),
    ].sort(),
    warnings: comparison.warnings.filter((text) => /differ|only in/.test(text)),
    unjudged: comparison.judgement?.unjudged ?? [],
    verdict: comparison.judgement?.verdict,
  }
}

it.each(Array.from({ length: Number(process.env.STUDIES ?? 16) }, (_, at) => at + 1))(
  'the study of seed %i',
  async (seed) => {
    const random = new Prng(seed)
    const { start, lists } = studyOf(random)
    const list = linesOf(start, lists, (values) => [values])
    const loop = linesOf(start, lists, (values) => values.map((value) => [value]))
    const split = linesOf(start, lists, (values) =>
      random.chance(0.5) ? [values.slice(1), values.slice(0, 1)] : [values],
    )

    const expected = await shapeOf(list, list)
    expect(expected, list[0]).toMatchObject({ warnings: [], unjudged: [], settings: [], verdict: 'passed' })
    expect(expected.charts.length).toBeGreaterThan(0)
    expect(await shapeOf(loop, split), `${list[0]}, split into ${split.length}`).toEqual(expected)
  },
)
