import { expect, it } from 'vitest'
import { adviceFor, causeOf } from '../../src/cli/commands/advice.ts'
import { abortedRun } from './made-up-reports.ts'

it('the last line of an aborted run names the error of the failed agent, and what to do', async () => {
  const { summary } = await abortedRun()
  const cause = causeOf('all_or_nothing: host-2 failed', summary)
  expect(cause).toBe('all_or_nothing: host-2 failed: No space left on device (ENOSPC)')
  expect(adviceFor(cause)).toContain('free some space (df -h) or inodes (df -i)')
  expect(causeOf('interrupted by hand', summary)).toBe('interrupted by hand')
  expect(adviceFor('interrupted by hand')).toBe('')
  expect(adviceFor('all_or_nothing: host-1 died')).toContain('majority')
})
