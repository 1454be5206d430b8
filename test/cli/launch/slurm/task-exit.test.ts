import { expect, it } from 'vitest'
import { endOfOtherTask } from '../../../../src/cli/launch/slurm/task-exit.ts'

it.each([
  ['the plan is complete', 'completed', false, 3, 0, false],
  ['its agent was excluded', 'excluded', false, 5, 0, false],
  ['the others went on without it', 'quorum_lost', false, 5, 0, false],
  ['the plan was aborted, and the first task knows it', 'aborted', false, 3, 1, false],
  ['the plan was aborted after the first task had died', 'aborted', false, 2, 1, true],
  ['too few agents are left', 'quorum_lost', false, 3, 1, true],
  ['it gave up alone', 'aborted', true, 3, 1, true],
])('a task of srun ends right if %s', (_, status, unilateral, first, exit, keeps) => {
  expect(endOfOtherTask({ status, unilateral, own: 3, first })).toEqual({ exit, keeps })
})
