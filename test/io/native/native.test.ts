/** The C module in the repository, and what it shares with TypeScript. */

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { describe, expect, it } from 'vitest'
import { ARRIVALS, LAYOUT, NAMINGS, ORDERS } from '../../../src/io/lanes/load/load-layout.ts'
import { INTERFACES } from '../../../src/io/system/native.ts'
import {
  FLAG,
  HALT,
  KIND,
  MARK,
  MARK_TIME,
  MARKS_BYTES,
  NAME_BYTES,
  REQUEST,
  REQUEST_BYTES,
  REQUEST_WORD,
  RESULT,
} from '../../../src/io/system/queue-layout.ts'
import { BUCKETS } from '../../../src/work/objects/sizes.ts'
import { HISTOGRAM_LENGTH } from '../../../src/work/results/histogram.ts'
import { hasCompiler } from './c-compiler.ts'

const root = path.resolve(import.meta.dirname ?? 'test/io/native', '../../..')
const { parts, platforms, made, isCurrent } = await import(pathToFileURL(`${root}/scripts/native.js`).href)

describe.each<string>(platforms)('what is compiled for %s', (platform) => {
  it.each<string>(parts)('was made from the sources of today in %s', (part) => {
    const advice = 'A source or a flag has changed: run "node scripts/native.js", and commit the results'
    expect(isCurrent(part, platform), advice).toBe(true)
  })

  it('needs no newer C library than glibc 2.28', () => {
    const texts = parts.map((part: string) => readFileSync(made(part, platform), 'latin1'))
    const minors = [...texts.join().matchAll(/GLIBC_2\.(\d+)/g)].map((match) => Number(match[1]))
    expect(minors.length).toBeGreaterThan(0)
    expect(Math.max(...minors)).toBeLessThanOrEqual(28)
  })
})

it('threads of the module may end after the JavaScript thread that started them', () => {
  const file = JSON.stringify(made('src/io/native', `linux-${process.arch}`))
  const thread = `const native = require(${file}); native.open(1, 16, 4, 8192, native.clock(), 0)`
  const script = `
    const { Worker } = require('node:worker_threads')
    const start = (left) => left > 0 && new Worker(${JSON.stringify(thread)}, { eval: true }).on('exit', () => start(left - 1))
    start(5)`
  const { status, signal, stderr } = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' })
  expect({ status, signal, stderr }).toEqual({ status: 0, signal: null, stderr: '' })
})

it.skipIf(!hasCompiler)('queue-layout.ts and load-layout.ts describe the layouts of the C headers', () => {
  const constants = Object.entries({ ...KIND, ...FLAG, ...RESULT, ...HALT, NAME: NAME_BYTES })
  const fields = (type: string, positions: Readonly<Record<string, number>>, bytes: number): [string, number][] =>
    Object.entries(positions).map(([name, at]) => [`offsetof(${type}, ${name.toLowerCase()})`, at * bytes])
  const all = [
    ...constants,
    ...fields('Marks', MARK, 4),
    ...fields('Marks', MARK_TIME, 8),
    ...fields('Request', REQUEST, 8),
    ...fields('Request', REQUEST_WORD, 4),
    ['sizeof(Marks)', MARKS_BYTES],
    ['sizeof(Request)', REQUEST_BYTES],
    ['COUNTERS', HISTOGRAM_LENGTH],
    ['SIZE_BUCKETS', BUCKETS],
    ...[ORDERS, NAMINGS, ARRIVALS, INTERFACES].flatMap((names) => names.map((name, at) => [name.toUpperCase(), at])),
    ...Object.entries(LAYOUT).flatMap(([type, names]) => [
      [`sizeof(${type})`, 8 * names.length],
      ...names.flatMap((name, at) => (name === '_' ? [] : [[`offsetof(${type}, ${name})`, 8 * at]])),
    ]),
  ]
  const checks = all.map(([what, value]) => `_Static_assert(${what} == ${value}, "${what} should be ${value}");\n`)
  const input = `#include "lane.h"\n${checks.join('')}`
  const args = ['-std=gnu11', '-fsyntax-only', '-I', `${root}/src/io/native`, '-x', 'c', '-']
  const { status, stderr } = spawnSync('gcc', args, { input, encoding: 'utf8' })
  expect(stderr).toBe('')
  expect(status).toBe(0)
})

it('each C file only includes the headers of files before it', () => {
  const order =
    'request load maths skew system urgency cache contents filler tally occupancy progress job-files file-calls held-files calls files names choose schedule lane kernel-queue aio uring deputy ring threads module'.split(
      ' ',
    )
  const folder = `${root}/src/io/native`
  const upwards = readdirSync(folder)
    .filter((name) => /\.[ch]$/.test(name))
    .flatMap((name) =>
      [...readFileSync(`${folder}/${name}`, 'utf8').matchAll(/#include "([\w-]+)\.h"/g)]
        .filter(([, header = '']) => order.indexOf(header) > order.indexOf(name.slice(0, -2)))
        .map(([line]) => `${name}: ${line}`),
    )
  expect(upwards).toEqual([])
})
