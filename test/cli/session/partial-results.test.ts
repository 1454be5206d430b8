/** A command may have heard more of a cut-off agent than the agents that finished the plan. */

import { existsSync } from 'node:fs'
import { expect, it } from 'vitest'
import { endOfFolder } from '../../../src/cli/session/earlier-results.ts'
import { removePartialFolders, withLossInPartial } from '../../../src/cli/session/partial-results.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { openResults } from '../../../src/results/mod.ts'
import { decodeReport, encodeReport } from '../../../src/results/reports/stage-report.ts'
import { tempFolder } from '../../io/helpers.ts'
import { finalOf, runOf } from '../../results/made-up-editions.ts'

const HOW = { unilateral: false, waitedMs: 0 }
const WRONG = { op: 'get', reason: 'wrong', class: 'wrong_data', origin: 'written', count: 1 } as const

it.each([
  ['with wrong data stays, and decides the exit code', [WRONG], { exit: 8, stays: true }],
  ['without wrong data is removed', [], { exit: 0, stays: false }],
])('a partial folder %s', async (_, failures, expected) => {
  const { start, releases } = runOf(['a', 'b'], 5)
  const init = { out: tempFolder(), runId: 'made-up', start, outline: parsePlan(start.spec.yaml).outline }

  const report = finalOf('b', 5)
  const content = decodeReport(report.payload)
  const partial = await openResults(init)
  await partial.recordDecision(start, HOW)
  partial.addUndelivered({ ...report, payload: encodeReport({ ...content, result: { ...content.result, failures } }) })
  await partial.finish({ status: 'quorum_lost', ending: null, unilateral: false })

  const whole = await openResults(init)
  for (const decision of [start, ...releases]) await whole.recordDecision(decision, HOW)
  await whole.finish({ status: 'completed', ending: null, unilateral: false })

  const { exit } = await withLossInPartial(await endOfFolder(whole.dir))
  await removePartialFolders(whole.dir)
  expect({ exit, stays: existsSync(partial.dir) }).toEqual(expected)
})
