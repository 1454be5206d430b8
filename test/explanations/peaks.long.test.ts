/** What limited a peak, and what a diagnosis advises, in real runs. */

import { describe, expect, it } from 'vitest'
import { expectFaster, type KnownBucket, type KnownHost, type Ran, runGets, runKnown, TARGET } from './known.ts'

function peak(steps: string, bucket: KnownBucket, host: KnownHost = {}, agents = 1): Promise<Ran> {
  return runGets(`duration: 2s, answer: peak, steps: { concurrency: [${steps}] }`, bucket, host, agents)
}

describe('a peak', () => {
  it('that is limited by the largest depth rises with a higher step', async () => {
    const before = await peak('1, 4', { ms: 200 })
    expect(before.printed).toMatch(/Limit: too little depth .*Raise concurrency/)

    expectFaster(await peak('4, 16', { ms: 200 }), before)
  })

  it("that is limited by the storage's slots gets no advice", async () => {
    const { printed } = await peak('1, 4', { ms: 200, slots: 1 })
    expect(printed).toContain('Limit: the storage')
    expect(printed).not.toContain('Raise')
  })

  it('that is as flat, but limited by the client, rises with more hosts', async () => {
    const host = { cpus: 1, busy: 1, requestMs: 50 }
    const before = await peak('2, 8', { ms: 1 }, host)
    expect(before.printed).toMatch(/Limit: the CPUs of the client\. Use more hosts/)

    expectFaster(await peak('2, 8', { ms: 1 }, host, 4), before)
  })

  it('that old versions cut short rises with more space', async () => {
    const run = (tasks: number): Promise<Ran> => {
      const stage = `type: hybrid, max_duration: 2s, answer: peak, steps: { concurrency: [16, 32] }, versioned_tasks: ${tasks}`
      const plan = `target: ${TARGET}\nworkload: [{ op: put, path: d/, object_size: 1KiB }]\nstages: [{ ${stage} }]`
      return runKnown('run plan.yaml --agents 1', { ms: 200, hasVersions: true }, {}, plan)
    }
    const before = await run(4)
    expect(before.printed).toMatch(/may keep old versions.*the versioned_tasks of a plan/)
    expect(before.printed).not.toContain('Limit:')

    const after = await run(10_000)
    expectFaster(after, before)
    expect(after.printed).not.toContain('may keep old versions')
  })

  it('of a profile rises with --concurrency', async () => {
    const run = (lanes: number): Promise<Ran> =>
      runKnown(`profile ${TARGET} --agents 1 --only peak-read --size 16MiB --time 10s --concurrency ${lanes}`, {
        ms: 100,
      })
    const before = await run(4)
    expect(before.printed).toMatch(/Limit: too little depth .*Raise --concurrency/)

    expectFaster(await run(32), before)
  })
})

describe('a diagnosis', () => {
  const diagnose = async (agents: number, lanes: number, bucket: KnownBucket): Promise<Ran> => {
    const flags = `--agents ${agents} --concurrency ${lanes} --time 1s --block-size 64KiB`
    const ran = await runKnown(`diagnose ${TARGET} ${flags}`, bucket)
    const together = ran.summary.stages.findLast(({ name }) => name.startsWith('small-reads-together'))
    return { ...ran, rate: together?.ops[0]?.opsPerSecond ?? Number.NaN }
  }

  it('whose rates add up gets more with more lanes or agents', { timeout: 600_000 }, async () => {
    const before = await diagnose(2, 1, { ms: 100 })
    expect(before.printed).toContain('Add hosts or raise --concurrency')

    expectFaster(await diagnose(2, 4, { ms: 100 }), before)
    expectFaster(await diagnose(6, 1, { ms: 100 }), before)
  })

  it('that is unsure finds the limit with more agents or lanes', { timeout: 600_000 }, async () => {
    const bucket = { ms: 100, slots: 3 }
    expect((await diagnose(1, 2, bucket)).printed).toContain('with three or more --hosts')
    expect((await diagnose(2, 2, bucket)).printed).toContain('may be close to its limit')

    expect((await diagnose(4, 2, bucket)).printed).toContain('share the link of one machine')
    expect((await diagnose(2, 8, bucket)).printed).toContain('share the link of one machine')
  })
})
