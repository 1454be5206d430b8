import { describe, expect, it } from 'vitest'
import { type PromiseName, promisesOn } from '../../../../src/work/kinds/consistency/data.ts'
import type { Lie } from './storage.ts'
import { alarmsOf, having, play, type Setting, START, sum, talliesOf } from './world.ts'

const CONDITIONS: PromiseName[] = ['exclusive_create', 'compare_and_swap', 'upload_in_parts']

it('raises no alarm if calls are slow, retried, unanswered or late', async () => {
  const played = await play({ trouble: 0.05, loss: 0.002, skewMs: 5000 })
  expect(alarmsOf(played)).toEqual([])
  expect(Math.min(sum(played, 'across'), sum(played, 'undecided'))).toBeGreaterThan(10)
})

it('judges and dates calls in the same way if the clocks are hours apart', async () => {
  const setting = { lie: 'ignores conditions', storage: 'objects', durationMs: 150 } as const
  const [equal, apart] = [await play(setting), await play({ ...setting, skewMs: 3_600_000 })]

  expect(having(apart, 'broken')).toEqual(CONDITIONS)
  expect(having(apart, 'across')).toEqual(having(equal, 'across'))
  const calls = alarmsOf(apart).flatMap((one) => one.calls)
  expect(new Set(calls.map(({ agent }) => agent)).size).toBe(3)
  for (const { at } of calls) expect(Math.abs(at - START)).toBeLessThan(apart.ms)
})

describe('a storage that lies breaks only the promises that it lies about', () => {
  it.each<[Lie, Setting['storage'] & string, PromiseName[], RegExp]>([
    ['ignores conditions', 'objects', CONDITIONS, /both created the same name/],
    ['checks, waits and writes', 'objects', CONDITIONS, /both created the same name/],
    ['keeps the contents of a loser', 'objects', CONDITIONS, /which was told that the name exists/],
    ['ignores conditions in parts', 'objects', ['upload_in_parts'], /both (created|replaced) the same /],
    ['makes versions from sizes', 'objects', ['compare_and_swap', 'upload_in_parts'], /both replaced the same version/],
    ['has locks for each endpoint', 'files', ['flock', 'range_lock'], /a\d and a\d held the same lock/],
    ['appends at an old size', 'files', ['append'], /acknowledged records were missing/],
    ['appends twice', 'files', ['append'], /doubled/],
    ['replaces in place', 'objects', ['atomic_replace'], /neither the old nor the new/],
    ['deletes before it renames', 'files', ['atomic_replace'], /found nothing while/],
    ['reads 500 ms late', 'files', ['read_after_write', 'delete_stays'], /found nothing after it had heard/],
    ['lists 500 ms late', 'objects', ['list_after_write'], /listing without the name/],
    ['keeps deleted names in listings', 'objects', ['delete_stays'], /still listed the name more than 3 s after/],
    [
      'lists deleted names that were replaced',
      'objects',
      ['delete_stays'],
      /still listed the name more than 3 s after/,
    ],
    ['brings deleted names back', 'objects', ['delete_stays'], /at the end of the stage/],
  ])('it %s', async (lie, storage, promises, what) => {
    const played = await play({
      lie,
      storage,
      durationMs: lie.includes('late') ? 700 : lie.includes('deleted') ? 400 : 150,
    })
    expect(having(played, 'broken')).toEqual(promises)
    const [example] = alarmsOf(played)
    expect(example?.what).toMatch(what)
    expect(example?.calls[0]?.uri).toMatch(/^sim:\/\/a\d-0\/consistency-0123456789ab\/\d\/\w+\/x_\d+$/)
    for (const tally of talliesOf(played)) expect(tally.broken).toBeLessThanOrEqual(tally.rounds)
    // The others hear of it, and the names stay for a vendor.
    const told = played.told.flatMap(({ tallies }) => tallies.filter(({ broken }) => broken > 0))
    expect(new Set(told.map(({ promise }) => promise))).toEqual(new Set(promises))
    expect(played.evidence.some((name) => example?.calls[0]?.uri.endsWith(name))).toBe(true)
  })
})

it.each<[Lie, PromiseName, RegExp]>([
  ['refuses every swap', 'compare_and_swap', /^every swap of the current version .* was refused/s],
  ['refuses deleted names', 'exclusive_create', /was told that the name exists, although it had been deleted$/],
  ['grants no lock', 'flock', /was refused the lock for 2 s, although nobody held it$/],
  ['hides names that return', 'read_after_write', /found nothing after it had heard of the write/],
  ['remembers a second miss', 'read_after_write', /found nothing after it had heard of the write/],
  ['caches contents of equal size', 'read_after_write', /read old data/],
])('a storage that %s breaks %s', async (lie, promise, what) => {
  const played = await play({ lie, promises: [promise], agents: 2, durationMs: 250 })
  expect(alarmsOf(played)[0]?.what).toMatch(what)
})

it.each<[Lie, boolean]>([
  ['opens deleted files', true],
  ['caches contents of equal size', false],
])('says of a storage that %s whether only deleted files had old data', async (lie, areDeleted) => {
  const alarms = alarmsOf(await play({ lie, promises: ['read_after_write'], agents: 2, durationMs: 250 }))
  expect(alarms).not.toEqual([])
  expect(alarms.every(({ calls }) => calls.at(-1)?.isOfDeleted)).toBe(areDeleted)
})

it.each([
  ['AWS', 150],
  ['Google', 4000],
] as const)('a storage that answers as %s does holds every promise, and no call fails', async (maker, durationMs) => {
  const played = await play({ maker, storage: 'objects', agents: 2, durationMs, opsPerSecond: 400_000 / durationMs })
  expect(having(played, 'contested')).toEqual(promisesOn('objects'))
  expect([alarmsOf(played), having(played, 'undecided'), played.failed, played.left]).toEqual([[], [], 0, []])
})

it('goes on through the endpoints that answer while another one hangs', async () => {
  const isStuck = (endpoint: string, ms: number) => endpoint.endsWith('-1') && ms > 200
  const setting = { storage: 'objects', agents: 2, endpoints: 2, durationMs: 4000, opsPerSecond: 100, isStuck } as const
  const tallies = talliesOf(await play({ ...setting, promises: ['exclusive_create'] }))
  expect(tallies.map(({ latestMs }) => (latestMs?.contested ?? 0) > 3000)).toEqual([true, true])
})

it('does not count a round that hangs through a fault as contested after it', async () => {
  const played = await play({ promises: ['exclusive_create', 'flock'], durationMs: 400, pauseMs: [200, 600] })
  const latestMs = Math.max(...talliesOf(played).flatMap(({ latestMs }) => Object.values(latestMs ?? {})))
  expect(latestMs).toBeCloseTo(200, -2)
})

it('uses its extra time for 20 rounds after a fault, however many it had before', async () => {
  const setting = { agents: 2, durationMs: 3000, extraMs: 20_000, opsPerSecond: 200, hasCommands: true }
  const played = await play({ ...setting, promises: ['flock'], pauseMs: [2500, 2990] })
  const times = talliesOf(played).flatMap(({ kinds }) => kinds?.[0]?.lastMs?.across ?? [])

  expect(times.filter((ms) => ms > 2990).length).toBeGreaterThanOrEqual(20)
  expect(played.ms).toBeLessThan(10_000)
})

it('does not blame the races for stale reads', async () => {
  const promises = ['exclusive_create', 'compare_and_swap'] as const
  const played = await play({ lie: 'reads 500 ms late', storage: 'objects', promises, durationMs: 1200 })
  expect([having(played, 'broken'), having(played, 'contested')]).toEqual([[], promises])
})

it('says how late listings are', async () => {
  const played = await play({ lie: 'lists 500 ms late', promises: ['list_after_write'], durationMs: 1200 })
  const times = talliesOf(played).map(({ visible }) => visible)
  const halfSecond = expect.closeTo(500, -2)
  expect(times).toEqual(Array(3).fill({ typicalMs: halfSecond, longestMs: halfSecond, never: 0 }))
})

it('leaves unchecked what the storage refuses', async () => {
  const played = await play({ refuses: true, promises: ['exclusive_create', 'flock'] })
  for (const tally of talliesOf(played)) expect(tally).toMatchObject({ rounds: 0, broken: 0, refusal: 'HTTP 501' })
})

it('does not call a read that was cut short old data', async () => {
  const played = await play({ lie: 'cuts reads at an old size', promises: ['read_after_write'], durationMs: 50 })
  expect(alarmsOf(played)[0]?.what).toMatch(/^a\d read only 29 of 31 bytes after it had heard of the write/)
})

describe('whether the endpoints lead to one storage', () => {
  const pairsIn = async (setting: Setting) => {
    const { reports } = await play({ promises: ['list_after_write'], ...setting })
    const named = (key: 'apart' | 'shared') =>
      reports.flatMap((one) => one[key] ?? []).map((endpoints) => endpoints.map(({ host }) => host).join(' '))
    return { apart: named('apart').sort(), shared: named('shared').sort() }
  }
  const all = ['a0-0 a0-1', 'a0-0 a1-0', 'a1-0 a0-0', 'a1-0 a1-1']

  it('is tried for every endpoint, however short the duration is', async () => {
    expect(await pairsIn({ agents: 2, endpoints: 2, isApart: true, durationMs: 1 })).toEqual({ apart: all, shared: [] })
  })

  it.each([0, 600])('is found behind caches that hide new names, and hold writes back for %i ms', async (ms) => {
    const found = await pairsIn({ agents: 2, endpoints: 2, cachesFoldersMs: ms, durationMs: 1 })
    expect(found).toEqual({ apart: [], shared: all })
  })
})

describe('a last look that fails', () => {
  const setting = { promises: ['delete_stays'], lie: 'brings deleted names back', durationMs: 100 } as const

  it.each(['read', 'list'])('leaves the rounds of delete_stays undecided if no %s is answered', async (failing) => {
    const played = await play({ ...setting, durationMs: 50, fails: (op, ms) => op === failing && ms > 50 })
    const error = expect.stringMatching(`^the last look failed: ${failing} by a.: connection reset`)
    expect(talliesOf(played)).toMatchObject(Array(3).fill({ rounds: 0, contested: 0, broken: 0, error }))
  })

  it('is repeated', async () => {
    const played = await play({ ...setting, fails: (_, ms) => ms > 100 && ms < 2000 })
    expect(alarmsOf(played)[0]?.what).toMatch(/read the name at the end of the stage/)
  })

  it('leaves a round of exclusive_create undecided', async () => {
    const played = await play({ storage: 'objects', promises: ['exclusive_create'], durationMs: 50, fails: () => true })
    expect([having(played, 'rounds'), having(played, 'undecided')]).toEqual([[], ['exclusive_create']])
  })
})

it('gives up on calls that hang soon after the duration, and still has its last look', async () => {
  const played = await play({ storage: 'objects', hangs: 0.03, durationMs: 1000 })
  expect(played.ms).toBeLessThan(1000 + 15_000 + 2500)
  expect(alarmsOf(played)).toEqual([])
  expect(having(played, 'contested')).toContain('delete_stays')
  expect(talliesOf(played).map(({ error }) => error)).toContainEqual(expect.stringContaining('the stage ended before'))
})
