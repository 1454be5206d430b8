import { expect, it } from 'vitest'
import { memoryBoundsOf } from '../../src/plan/memory.ts'
import { describePlan, parsePlan, renderPlanDescription } from '../../src/plan/mod.ts'

const FILES = 'target: file:///data/\nprepare: { ensure_objects: [{ count: 4, size: 64MiB }] }'
const S3 = FILES.replace('file:///data', 's3://bench')
const GETS = 'workload: [{ op: get, path: "prepared-*" }]'
const read = (more = ''): string => `{ op: read, path: "*", block_size: 64MiB${more} }`

const described = (lines: readonly string[], hasModule = true) =>
  describePlan(parsePlan(lines.join('\n')), 1, null, hasModule)
const mib = (...lines: readonly string[]): number => described(lines).memoryBytes / 2 ** 20

// The peak resident memory of an agent, in MiB. Unless the name says Deno, it ran on Node 26.
it.each<[string, string[], number]>([
  ['8 lanes with blocks of 64 MiB', [FILES, 'concurrency: 8', `workload: [${read()}]`], 583],
  [
    'an entry with lanes of its own',
    [FILES, 'concurrency: 4', `workload: [${read()}, ${read(', io_rate: { iops: 20 }, concurrency: 2')}]`],
    513,
  ],
  ['128 lanes on files', [FILES, 'concurrency: 128', GETS], 269],
  ['1 thread for object storage, on Deno', [S3, 'threads: 1', GETS], 284],
  ['8 threads for object storage, on Deno', [S3, 'threads: 8', GETS], 561],
  ['an integrity stage', ['target: file:///data/', 'stages: [{ type: integrity, concurrency: 8 }]'], 300],
  ['the same with large objects', ['target: file:///data/', 'stages: [{ type: integrity, size: 32MiB }]'], 656],
])('the bound for %s is above what an agent has needed', (_, lines, measured) => {
  expect(mib(...lines)).toBeGreaterThan(measured)
  expect(mib(...lines)).toBeLessThan(4 * measured)
})

it('the bound grows with threads, parts, logs and listings, and without the C module', () => {
  const puts = 'workload: [{ op: put, path: p/, size: 1GiB, part_size: 8MiB }]'
  expect(mib(S3, GETS, 'threads: 16') - mib(S3, GETS, 'threads: 1')).toBeGreaterThan(15 * 64)
  expect(mib(S3, puts, 'part_concurrency: 8') - mib(S3, puts)).toBeGreaterThan(16 * 7)
  expect(mib(FILES, GETS, 'op_log: true') - mib(FILES, GETS)).toBeGreaterThan(53)
  expect(mib(FILES, GETS.replace('prepared', 'other')) - mib(FILES, GETS)).toBeGreaterThan(100)
  expect(mib('stages: [{ type: replay, log: /logs/a.tsv, target: "file:///data/" }]')).toBeGreaterThan(2048)
  expect(described([FILES, GETS], false).memoryBytes / 2 ** 20 - mib(FILES, GETS)).toBeGreaterThan(16 * 22)
})

it('threads for object storage still count in a later stage on files', () => {
  const onS3 = '{ type: execute, workload: [{ op: put, path: "s3://bench/", size: 1MiB }] }'
  const { stages } = described([FILES, `stages: [${onS3}, { type: execute, ${GETS} }]`])
  expect(stages[1]?.memoryBytes).toBeGreaterThan(stages[0]?.memoryBytes ?? Number.NaN)
})

it('the bound on Deno is above the 587 MiB that 16 lanes have needed for large objects over TLS', () => {
  const plan = parsePlan([S3, GETS, 'threads: 1'].join('\n'))
  const shares = plan.stages.map(({ workFor }) => [{ work: workFor('a'), agents: 1, names: ['a'] }])
  expect(memoryBoundsOf(plan, shares, true, true).at(-1)?.bytes).toBeGreaterThan(587 * 2 ** 20)
})

it('validate names the parts that an agent may not need', () => {
  const text = renderPlanDescription(described([S3, GETS.replace('prepared', 'other')]))
  expect(text).toMatch(
    /^memory: at most .*\n +19[01][.\d]* MiB of it .* listings or logs.\n +It includes up to 16 threads/m,
  )
})

it('the bound includes the listings that are kept for other stages, up to their limit', () => {
  const plan = (count: number): string[] => {
    const stage = (at: number): string => `{ name: s${at}, type: execute, workload: [{ op: get, path: "old/${at}*" }] }`
    return ['target: file:///data/', `stages: [${Array.from({ length: count }, (_, at) => stage(at))}]`]
  }

  expect(mib(...plan(2)) - mib(...plan(1))).toBeCloseTo(191, -1)
  expect(mib(...plan(20)) - mib(...plan(1))).toBeCloseTo(1024, -1)
})

it('the bound includes the listing of prepared objects, which may become unsure', () => {
  expect(mib(S3.replace('count: 4', 'count: 400000'), GETS) - mib(S3, GETS)).toBeGreaterThan(150)
})
