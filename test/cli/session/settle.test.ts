/** What a command learns after the end of its plan reaches the folder and the last screen alike. */

import { expect, it } from 'vitest'
import { endOfFolder } from '../../../src/cli/session/earlier-results.ts'
import { leftFolder } from '../../../src/cli/session/left-files.ts'
import { newAftermath } from '../../../src/cli/session/outcome.ts'
import { settle } from '../../../src/cli/session/settle.ts'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { openResults, readSummary } from '../../../src/results/mod.ts'
import { tempFolder } from '../../io/helpers.ts'
import { runOf } from '../../results/made-up-editions.ts'

/** Its planned kill makes the command compare the decision logs. */
async function completedRun() {
  const { start, releases } = runOf(['a', 'b'], 5)
  const outline = parsePlan(start.spec.yaml).outline
  const folder = await openResults({ out: tempFolder(), runId: 'made-up', start, outline })
  for (const decision of [start, ...releases]) await folder.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  const summary = await folder.finish({ status: 'completed', ending: null, unilateral: false })

  const kills: RunSummary['kills'] = [{ flag: 'a@1', sequence: 1, outcome: 'not_reached' }]
  return { dir: folder.dir, heard: { ...(await endOfFolder(folder.dir)), summary: { ...summary, kills } } }
}

const codesIn = (summary: RunSummary | null) => summary?.checks.flatMap(({ causes }) => causes.map(({ code }) => code))

it('logs that differ and a folder that stays both count, also if the user has quit', async () => {
  const { dir, heard } = await completedRun()
  const aftermath = { ...newAftermath(), left: [leftFolder('/data/paceline-made-up')] }
  const decisions = { read: [], unread: [], disagreement: { sequence: 1, one: 'a', other: 'b' } }

  const readLogs = async () => ({ kills: [], decisions })
  const { summary, exit } = await settle(heard, { aftermath, readLogs }, AbortSignal.abort())

  const stored = await readSummary(dir)
  expect([heard.exit, exit === 0, summary?.verdict]).toEqual([0, false, stored.verdict])
  expect([codesIn(summary), summary?.outline.left]).toEqual([codesIn(stored), aftermath.left])
  expect(codesIn(stored)).toContain('DECISIONS_DIFFER')
  expect(stored.outline.left).toEqual(aftermath.left)
})
