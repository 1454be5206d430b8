/** The plans that the flags of `paceline profile` make. */

import { expect, it } from 'vitest'
import { PROFILE_STAGES } from '../../../../src/cli/arguments/planless-commands.ts'
import { type ProfileSettings, planOfDevice, planOfProfile } from '../../../../src/cli/commands/profile/plan.ts'
import { depthsOf } from '../../../../src/cli/commands/profile/stages.ts'
import { describePlan, type Plan, parsePlan } from '../../../../src/plan/mod.ts'
import { sum } from '../../../../src/shared/numbers.ts'

const MIB = 2 ** 20
const FOLDER = 'direct:///mnt/x/'
const BUCKET = 's3://bucket/x/'
const USUAL = { target: FOLDER, timeMs: 60_000, bytes: 4096 * MIB, files: null }
const DEVICE = { target: '/dev/none', timeMs: 60_000, bytes: null, writes: false }

const planWith = (own: Partial<ProfileSettings>): Plan => parsePlan(planOfProfile({ ...USUAL, ...own }).text)
const rowsOf = ({ outline }: Plan): string[] =>
  outline.stages.flatMap(({ name, metrics }) => (metrics.length > 0 ? name : []))
const workIn = ({ stages }: Plan, stage: string) => stages.find(({ name }) => name === stage)?.workFor('a')

it.each([FOLDER, 'file:///mnt/x/', BUCKET, 'gs://bucket/x/'])(
  '%s has exactly the chosen rows, within the time',
  (target) => {
    for (const only of [PROFILE_STAGES, ...PROFILE_STAGES.map((name) => [name])]) {
      for (const flags of [{ bytes: 4 * MIB }, { blockSize: 8192, concurrency: 64 }]) {
        const plan = planWith({ target, only, ...flags })
        const works = plan.stages.map((stage) => stage.workFor('a'))

        expect(rowsOf(plan)).toEqual(only)
        expect(describePlan(plan, 1).notices).toEqual([])
        expect(
          sum(works, (work) => ('ops' in work ? (work.durationMs ?? Number.NaN) + work.warmupMs : 0)),
        ).toBeLessThanOrEqual(52_500)
      }
    }
  },
)

it('the flags change the chosen stage, and on object storage its objects', () => {
  const flags = { only: ['random-read'], blockSize: 8192, concurrency: 64 } as const

  expect(workIn(planWith(flags), 'random-read')).toMatchObject({ concurrency: 64, ops: [{ blockBytes: 8192 }] })
  expect(workIn(planWith({ ...flags, target: BUCKET }), 'create-random')).toMatchObject({
    ops: [{ size: { bytes: 8192 } }],
  })
})

it.each([
  [{}, [16, 64, 256]],
  [{ concurrency: 1024 }, [16, 64, 256, 1024]],
  [{ concurrency: 100 }, [16, 100]],
  [{ concurrency: 1 }, [1]],
  [{ blockSize: 64 * MIB }, [4, 16]],
])('with %j, a peak has the depths %j', (flags, depths) => {
  expect(depthsOf('peak-iops', { timeMs: 60_000, ...flags })).toEqual(depths)
})

it.each([FOLDER, BUCKET])('on %s, the ramp-up of peak-write comes before its measured time', (target) => {
  const workOf = (start: string) =>
    planWith({ target })
      .stages.find(({ name }) => name.startsWith(start))
      ?.workFor('a')
  const read = workOf('peak-read')
  const readMs = read !== undefined && 'ops' in read ? (read.durationMs ?? 0) : 0

  expect(read).toMatchObject({ warmupMs: 0 })
  expect(workOf('peak-write')).toMatchObject({
    durationMs: expect.closeTo(readMs, -1),
    warmupMs: expect.closeTo(readMs / 2, -1),
  })
})

it('a short time leaves the peaks out, with a note', () => {
  expect(rowsOf(planWith({ timeMs: 20_000 }))).toHaveLength(10)
  expect(rowsOf(planWith({ timeMs: 10_000 }))).toHaveLength(7)
  expect(planOfProfile({ ...USUAL, timeMs: 10_000 }).notes).toEqual([expect.stringContaining('--time is too short')])
})

it('a device without --allow has the peaks that read', () => {
  expect(rowsOf(parsePlan(planOfDevice(DEVICE).text)).slice(3)).toEqual(['peak-read', 'peak-iops'])
})

it('refuses flags that do not fit together', () => {
  expect(() => planWith({ only: ['peak-read'], timeMs: 1000 })).toThrow('--time is too short')
  expect(() => planWith({ only: ['random-read', 'peak-read'], timeMs: 1000 })).toThrow('too short for peak-read')
  expect(() => planWith({ blockSize: 1000 })).toThrow('multiple of 512')
  expect(() => planWith({ blockSize: 64 * MIB, bytes: 16 * MIB })).toThrow('--size')
  expect(() => planOfDevice({ ...DEVICE, only: ['peak-write'] })).toThrow('--allow')
  expect(() => planOfDevice({ ...DEVICE, only: ['small-files'] })).toThrow('has no small-files')
})

it('only the space bounds a chosen stage, and a block size keeps its new files', () => {
  for (const target of [FOLDER, BUCKET]) {
    expect(workIn(planWith({ target, only: ['small-files'] }), 'small-files')).toMatchObject({ opsMax: 2 ** 20 })
  }
  expect(workIn(planWith({ only: ['sequential-write'], blockSize: 8192 }), 'sequential-write')).toMatchObject({
    ops: [{ op: 'put', callBytes: 8192, syncs: true }],
  })
})

it('a profile that writes to a device only reads written blocks', () => {
  const plan = parsePlan(planOfDevice({ ...DEVICE, writes: true, only: ['random-write', 'random-read'] }).text)

  expect(rowsOf(plan)).toEqual(['random-write', 'random-read'])
  expect(workIn(plan, 'fill')).toMatchObject({ ops: [{ op: 'write', order: 'sequential' }] })
  expect(workIn(plan, 'random-read')).toMatchObject({ ops: [{ blocks: 'written' }] })
})
