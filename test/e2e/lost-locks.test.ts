/** Without its lock, a run can't blame the storage for missing puts. A resumed run removes the locks of its killed attempt. */

import { describe, expect, it } from 'vitest'
import { objections, Runs, until } from './resume/runs.ts'

const putting = (name: string, path: string): string =>
  `{ name: ${name}, type: hybrid, expected_tasks: 4, concurrency: 1, workload: [{ op: put, path: ${path}, size: 1KiB }] }`
const planOf = (...stages: readonly string[]): string => `target: s3://bucket/bench/\nstages: [${stages.join(', ')}]\n`

describe.concurrent('a bucket lacks the puts', () => {
  /** Deletes all objects with the last put, and returns the run's verdict and reasons. */
  async function wipe(runs: Runs, exit: number, ...flags: readonly string[]) {
    let puts = 0
    runs.bucket.onServed = ({ op, name }) => {
      if (op !== 'put' || !name.startsWith('new/obj_') || ++puts !== 8) return
      for (const one of runs.bucket.names()) runs.bucket.lose(one)
    }
    const run = await runs.end(runs.start(planOf(putting('put', 'new/'), '{ type: cleanup }'), ...flags), exit)
    return {
      verdict: run.verdict,
      codes: objections(run),
      text: run.checks.find(({ name }) => name === 'no_loss')?.text,
    }
  }
  const DOUBTFUL = { verdict: 'doubtful', codes: ['PUTS_MISSING'], text: expect.stringContaining('its lock file') }

  it('and the lock of a given ID: another run may have deleted them', async () => {
    await using runs = await Runs.create()
    expect(await wipe(runs, 0, '--run-id', 'local-nightly')).toEqual(DOUBTFUL)
  })

  it('and has refused the lock: the same', async () => {
    await using runs = await Runs.create()
    runs.bucket.faultOf = ({ method, url }) => (method === 'PUT' && url.includes('.paceline-in-use') ? 'denied' : null)
    expect(await wipe(runs, 0)).toEqual(DOUBTFUL)
  })

  it('and the renewed lock of an ID that no other run has: it has lost them', async () => {
    await using runs = await Runs.create()
    expect(await wipe(runs, 8)).toMatchObject({ verdict: 'data_lost', codes: ['PUTS_LOST'] })
  })
})

it("a resumed run removes the killed attempt's lock from a folder that it no longer uses", async () => {
  await using runs = await Runs.create()
  // The agents may be faster than the result folder, which the resume needs.
  runs.bucket.faultOf = async ({ key }) => {
    if (key.includes('later/obj_')) await until(async () => ((await runs.soFar())?.past.releases.length ?? 0) > 0)
    return null
  }
  const first = runs.start(planOf(putting('first', 'new/'), putting('second', 'later/')))
  await runs.killAt(first, ({ name }) => name.startsWith('later/obj_'))
  expect(runs.bucket.names('new/.paceline-in-use-run-')).toHaveLength(1)

  runs.bucket.faultOf = () => null
  await runs.end(runs.resume(), 0)
  expect(runs.bucket.names().filter((name) => name.includes('.paceline'))).toEqual([])
})
