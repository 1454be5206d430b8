/** The check of a host finds the run of another user, also if that run has another port. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, copyFileSync, mkdtempSync, rmSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { listOn } from '../../../../src/cli/launch/remote/list-runs.ts'
import { surveyHost } from '../../../../src/cli/launch/remote/survey.ts'
import { isRoot } from '../../../io/helpers.ts'
import { FakeHost } from '../fake-launcher.ts'

const NOBODY = 65_534

it.skipIf(!isRoot)("finds another user's agent", async () => {
  // That user may not reach this process's temp folder.
  const folder = mkdtempSync('/tmp/paceline-test-')
  onTestFinished(() => rmSync(folder, { recursive: true }))
  chmodSync(folder, 0o755)
  copyFileSync('/bin/sh', `${folder}/paceline`)

  const flags = ['--run-id', 'theirs', '--stop-on-eof', '--secret-file', '/dev/fd/3']
  const agent = spawn(`${folder}/paceline`, ['-c', 'echo; read line', 'node', ...flags], { uid: NOBODY, cwd: '/' })
  onTestFinished(() => void agent.kill())
  await once(agent.stdout, 'data')

  const host = new FakeHost('h1', folder, () => null)
  expect((await surveyHost(host, 1, [])).hasPeer).toBe(true)
  expect((await listOn(host)).foreign).toContainEqual(expect.objectContaining({ target: 'h1', runId: 'theirs' }))
})
