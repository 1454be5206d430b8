/** `paceline run --resume` after all processes were killed, against the log of a bucket. */

import { expect, it } from 'vitest'
import { CURVE, expectWholeCurve, filesIn, isInStep, Runs } from './runs.ts'

it('goes on with step 7 of a curve, reports all ten steps and leaves nothing; then it refuses', async () => {
  await using runs = await Runs.create()
  const run = runs.start(CURVE)
  // The command saves a decision half a second late, so only the folders of its agents have the end of step 6.
  await runs.killAt(run, () => runs.bucket.log.filter((one) => isInStep(7, one)).length === 8)
  const old = runs.newest
  const files = filesIn(old)
  const before = runs.bucket.log.splice(0)

  const resumed = runs.resume()
  expectWholeCurve(await runs.end(resumed, 0), before, runs.bucket.log)
  expect(resumed.stderr).toContain('This resumes the run at stage 9 of 14')
  expect(resumed.stdout).toContain('The run was resumed at stage 9')
  expect(resumed.stdout).not.toContain('Time to first byte')
  expect(filesIn(old)).toEqual(files)

  const again = runs.resume()
  await runs.end(again, 2)
  expect(again.stderr).toContain('its plan has finished')
})
