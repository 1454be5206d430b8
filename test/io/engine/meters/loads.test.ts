/** Each load of a stage has its own counts and latencies in the rows over time. */

import { describe, expect, it } from 'vitest'
import { sum } from '../../../../src/shared/numbers.ts'
import { loadNamesOf } from '../../../../src/work/lanes/stage-loads.ts'
import { machineInText, machineText } from '../../../../src/work/machines/sample-text.ts'
import { countOf as countOfCells } from '../../../../src/work/results/fine-histogram.ts'
import { decodeResult, encodeResult } from '../../../../src/work/results/result-codec.ts'
import { sumOfSamples } from '../../../../src/work/results/rows.ts'
import type { WorkloadOp } from '../../../../src/work/types.ts'
import { execute, objectSet, onFiles, op, prepare, runStage } from '../../helpers.ts'

const rate = (opsPerSecond: number) => ({ opsPerSecond, arrivals: 'fixed' }) as const

describe('the loads of a stage', () => {
  const namesOf = (ops: readonly WorkloadOp[], agent = 'a'): string[] => [
    ...loadNamesOf(execute(ops), { agent, agents: ['a', 'b', 'c'] }).values(),
  ]
  const onTarget = (name: string, kind: 'get' | 'put') => op(kind, `file:///${name}/data/*`, { name, laneGroup: name })

  it('are one for a mix that shares its lanes, also on several targets', () => {
    expect(namesOf([op('get', 's3://b/*', { name: 'reads' }), op('put', 's3://b/')])).toEqual([])
    expect(namesOf(['x', 'y'].flatMap((name) => [onTarget(name, 'get'), onTarget(name, 'put')]))).toEqual([])
  })

  it('keep equal loads on several targets together beside a neighbour', () => {
    const neighbour = op('put', 'file:///x/other/', { name: 'neighbour', rate: rate(5) })
    expect(namesOf([onTarget('x', 'get'), onTarget('y', 'get'), neighbour])).toEqual(['get', 'get', 'neighbour'])
  })

  it('are different for tenants, for own rates, and for lane groups that read other folders', () => {
    const tenants = ['red', 'blue'].map((profile) => op('get', 's3://b/*', { credentials: [profile] }))
    expect(namesOf(tenants)).toEqual(['red get', 'blue get'])
    const paced = [op('get', 's3://b/*'), op('get', 's3://b/*', { rate: rate(5) })]
    expect(namesOf(paced)).toEqual(['get (load 1)', 'get (load 2)'])
    const folders = ['small', 'large'].map((name) => op('get', `s3://b/${name}/*`, { laneGroup: name }))
    expect(namesOf(folders)).toEqual(['small get', 'large get'])
  })

  it('have the same names on agents with different roles', () => {
    const ops = [op('get', 's3://b/*'), op('put', 's3://b/', { agents: ['a'] })]
    expect(['a', 'b', 'c'].map((agent) => namesOf(ops, agent))).toEqual([['get+put', 'get+put'], ['get'], ['get']])
  })

  it('share one series from the ninth on', () => {
    const ops = Array.from({ length: 10 }, (_, at) => op('get', 's3://b/*', { name: `r${at}`, rate: rate(5) }))
    expect(namesOf(ops).slice(7)).toEqual(['r7', 'other loads', 'other loads'])
  })
})

it('the rows of each load add up to its results, and their histograms to those of the stage', async () => {
  const { base, engine } = onFiles()
  await runStage(engine, prepare([objectSet(base, { count: 5 })]))
  const ops = [
    op('get', `${base}*`, { name: 'reader', rate: rate(400) }),
    op('put', `${base}new/`, { name: 'writer', rate: rate(50) }),
  ]
  const result = await runStage(engine, execute(ops, { durationMs: 500, perfLogIntervalMs: 100 }))

  const { perf } = decodeResult(encodeResult(result))
  // The amounts of the host travel with three digits.
  expect(perf).toEqual(result.perf.map((one) => ({ ...one, machine: machineInText(machineText(one.machine)) })))
  const all = sumOfSamples(perf)
  const shown = all.loads?.map(({ name, ops, bytes, histogram }) => [
    name,
    ops,
    bytes,
    histogram && countOfCells(histogram),
  ])
  const counted = ['reader', 'writer'].map((name) => {
    const own = result.stats.filter(({ job }) => job === name)
    const count = sum(own, ({ count }) => count)
    return [name, count, sum(own, ({ bytes }) => bytes), count]
  })
  expect(shown).toEqual(counted)
  expect(all.histogram && countOfCells(all.histogram)).toBe(all.ops)
})
