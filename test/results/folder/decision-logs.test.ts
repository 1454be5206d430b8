import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { describeChaos } from '../../../src/cli/session/chaos-lines.ts'
import { type ComparedLogs, compareDecisionLogs } from '../../../src/results/mod.ts'

function line(sequence: number, more: object = {}): string {
  const decision = { plan: 1, sequence, kind: 'release', stage: 'x', term: 1, leader: 'a', policy: 'majority' }
  return `${JSON.stringify({ ...decision, members: ['a'], excluded: [], startAt: 5, ...more })}\n`
}

const WHOLE = line(0) + line(1) + line(2)

/** By owner: the text of each file. */
async function compare(texts: Readonly<Record<string, readonly string[]>>): Promise<ComparedLogs> {
  const dir = await mkdtemp(path.join(tmpdir(), 'paceline-test-'))
  onTestFinished(() => rm(dir, { recursive: true }))
  const logs = []
  for (const [owner, own] of Object.entries(texts)) {
    const fileOf = (at: number): string => path.join(dir, `${owner}.${at}`)
    for (const [at, text] of own.entries()) await writeFile(fileOf(at), text)
    logs.push({ owner, files: own.map((_, at) => fileOf(at)) })
  }
  return await compareDecisionLogs(logs)
}

it.each([
  ['are equal', [WHOLE], 'of all 3 agents agree on 3 decisions.'],
  ['come from two processes', [line(0), WHOLE], 'of all 3 agents agree on 3 decisions.'],
  ['end in the middle of a line', [WHOLE.slice(0, -9)], 'There were 3 decisions, and c logged the first 2.'],
  [
    'end with a decision of one agent alone',
    [line(0) + line(1, { leader: 'c', unilateral: true })],
    'c logged the first 1.',
  ],
  ['are missing', [], 'of 2 agents agree on 3 decisions. Not compared: the logs of c,'],
  ['are empty', [''], 'of 2 agents agree on 3 decisions. Not compared: the logs of c,'],
  ['are damaged', [WHOLE, '{"plan":1}\n'], 'of 2 agents agree on 3 decisions. Not compared: the logs of c,'],
  ['have another leader', [line(0) + line(1, { leader: 'c' })], 'of a and c DIFFER at barrier 1.'],
  ['differ in a process that was killed', [line(0, { members: [] }), WHOLE], 'of a and c DIFFER at barrier 0.'],
])('the last screen says so if the logs of an agent %s', async (_, c, text) => {
  const decisions = await compare({ a: [WHOLE], b: [WHOLE], c })
  expect(describeChaos({ kills: [], decisions }, null, { backAfter: null })).toContain(text)
})

it("one agent's log shows no agreement", async () => {
  const decisions = await compare({ 'this command': [WHOLE], a: [WHOLE], b: [] })
  expect(describeChaos({ kills: [], decisions }, null, { backAfter: null })).toContain(
    "It is unknown whether the agents' decision logs agree",
  )
})
