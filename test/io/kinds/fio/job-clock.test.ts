import { expect, it } from 'vitest'
import { forTimeLeft, JobClock, withDelayLeft } from '../../../../src/io/kinds/fio/job-clock.ts'
import { delayOf } from '../../../../src/io/kinds/fio/timing.ts'
import { parsePlan } from '../../../../src/plan/mod.ts'
import { readJobFile } from '../../../../src/work/kinds/fio/job-file.ts'

const group = (position: number) => ({ position, plannedAtMs: 777 })

it('counts the groups of a job without their layouts, gives each round the same time, and starts again with the job', () => {
  const clock = new JobClock()
  const pass = (position: number, layoutAt: number, runAt: number): number => {
    const spentMs = clock.layOut(position === 0 ? undefined : group(position), layoutAt)
    clock.run(runAt)
    return spentMs
  }

  expect(pass(0, 0, 5000)).toBe(0)
  expect(pass(1, 17_000, 60_000)).toBe(12_000)
  expect(pass(2, 63_000, 64_000)).toBe(15_000)
  expect(pass(2, 70_000, 71_000)).toBe(15_000)
  expect(pass(0, 80_000, 81_000)).toBe(0)
  expect(pass(1, 85_000, 86_000)).toBe(4000)
})

it('takes the planned time in a process that has missed the earlier groups', () => {
  expect(new JobClock().layOut(group(1), 50_000)).toBe(777)
})

it.each([
  ['13', { ms: 1000, spreadMs: 0 }],
  ['5', { ms: 0, spreadMs: 0 }],
  ['10-15', { ms: 0, spreadMs: 3000 }],
])('after 12 s, startdelay=%s leaves %j', (written, left) => {
  expect(readJobFile(`[a]\nstartdelay=${written}`).map((one) => delayOf(withDelayLeft(one, 12_000)))).toEqual([left])
})

it('a plan tells each later group its place in the job', () => {
  const job = '[global]\nruntime=30\nstonewall\n[a]\n[b]\nstartdelay=35\n[c]\nstartdelay=70'
  const { stages } = parsePlan(JSON.stringify({ stages: [{ type: 'fio', job }] }))

  expect(stages.at(-2)?.workFor('a')).toMatchObject({ group: { position: 2, plannedAtMs: 65_000 } })
})

function timesLeft(options: string, lateByMs: number): string | null {
  const job = `[global]\n${options.replaceAll(' ', '\n')}\n[one]\nsize=1m\n`
  const left = forTimeLeft({ type: 'fio', phase: 'run', job, env: { TIME: '1m' } }, lateByMs)
  return left?.job.slice(job.length).trim().replaceAll('\n', ' ') ?? null
}

it.each([
  ['time_based startdelay=5 ramp_time=10 runtime=60', 2000, 'startdelay=3000ms ramp_time=10000ms runtime=60000ms'],
  ['time_based startdelay=5 ramp_time=10 runtime=60', 8000, 'startdelay=0ms ramp_time=7000ms runtime=60000ms'],
  [`time_based ramp_time=10 runtime=\${TIME}`, 30_000, 'startdelay=0ms ramp_time=0ms runtime=40000ms'],
  ['time_based runtime=60', 59_500, null],
  ['runtime=60', 1000, null],
  ['time_based runtime=60 startdelay=1-5', 1000, null],
  ['time_based runtime=60 ioengine=filedelete', 1000, null],
])('a process that enters "%s" after %d ms works with %s', (options, lateByMs, expected) => {
  expect(timesLeft(options, lateByMs)).toBe(expected)
})
