/** A listing of the target doesn't count the run's own lock file. */

import { writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { CLEAN, FILL, planOf, Runs } from './resume/runs.ts'

const LIST = '{ type: hybrid, expected_tasks: 4, workload: [{ op: list, path: / }] }'

it.each(['a bucket', 'the C module', 'no addons'])('counts only the objects, with %s', async (way) => {
  await using runs = await Runs.create()
  const { folder, target } = runs.cluster
  writeFileSync(`${folder}/plan.yaml`, planOf([FILL, LIST, CLEAN], way === 'a bucket' ? undefined : target))
  const env = way === 'no addons' ? { NODE_OPTIONS: '--no-addons' } : {}

  const run = runs.command(['run', 'plan.yaml', '--agents', '1', '--endpoint', runs.bucket.endpoint], { env })
  await run.ended

  expect(run.stdout, run.stderr).toContain('names/s, 20 per listing')
})
