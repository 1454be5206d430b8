/**
 * With less evidence, the verdict never gets better and no check turns to `held`. The evidence is that of the sample folders.
 * PACELINE_TEST_ROUNDS=20 tries twenty times as many seeds.
 */

import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { deflateSync, inflateSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { type RunSummary, type Verdict, worstOf } from '../../../src/criteria/mod.ts'
import { type AgentReport, readReports } from '../../../src/results/folder/agent-report.ts'
import { decisionOf, endOf, specOf, startOf } from '../../../src/results/folder/restored.ts'
import { inspect, ResultsSoFar, readInspected, rebuildResults } from '../../../src/results/mod.ts'
import { tempFolder } from '../../io/helpers.ts'
import { Prng } from '../../sim/prng.ts'

const samples = fileURLToPath(new URL('../../released/formats/', import.meta.url))
const ROUNDS = Number(process.env.PACELINE_TEST_ROUNDS ?? 1)

function pick<T>(dice: Prng, all: readonly T[]): T {
  const one = all[Math.floor(dice.next() * all.length)]
  if (one === undefined) throw new Error('There is nothing to pick')
  return one
}

/** Removes one key, at any depth, also in the packed result of a report. Returns its path. */
function removeField(dice: Prng, value: Record<string, unknown>): string {
  const key = pick(dice, Object.keys(value))
  const inner = value[key]
  if (key === 'result' && typeof inner === 'string' && inner.length > 100) {
    const result = JSON.parse(inflateSync(Buffer.from(inner, 'base64')).toString())
    const removed = removeField(dice, result)
    value[key] = deflateSync(JSON.stringify(result)).toString('base64')
    return `result.${removed}`
  }
  const child: unknown = Array.isArray(inner) && inner.length > 0 ? pick(dice, inner) : inner
  const hasKeys = child?.constructor === Object && Object.keys(child).length > 0
  if (hasKeys && dice.chance(0.7)) return `${key}.${removeField(dice, child as Record<string, unknown>)}`
  delete value[key]
  return key
}

const heldIn = ({ checks }: RunSummary): string[] =>
  checks.filter(({ result }) => result === 'held').map(({ stage, name }) => `${stage}: ${name}`)

/** Without the evidence of a failure, `unfinished` is all that can be said. */
function expectNoBetter(after: RunSummary, before: RunSummary, what: string): void {
  const least: Verdict = worstOf([before.verdict, 'unfinished']) === before.verdict ? 'unfinished' : before.verdict
  expect.soft(worstOf([after.verdict, least]), what).toBe(after.verdict)
  const held = heldIn(before)
  expect
    .soft(
      heldIn(after).filter((one) => !held.includes(one)),
      what,
    )
    .toEqual([])
}

/** Removes something from a folder, and says what. */
function harmFolder(dice: Prng, dir: string): string {
  const entries = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((one) => one.isFile())
  const names = entries.map(({ parentPath, name }) => path.relative(dir, path.join(parentPath, name))).sort()
  const among = (pattern: RegExp): string =>
    pick(
      dice,
      names.filter((name) => pattern.test(name)),
    )
  const removeAll = (part: string): string => {
    for (const name of names) if (name.includes(part)) rmSync(path.join(dir, name))
    return `remove ${part}`
  }
  // Most files are tables of agents, which prove nothing.
  const name = among(pick(dice, [/./, /^[a-z][^/]*$/, /\.json$/]))
  const file = path.join(dir, name)
  const text = readFileSync(file, 'utf8')
  const harms = [
    () => removeAll(name),
    () => removeAll(pick(dice, ['agent-1/', 'agent-2/'])),
    () => removeAll(pick(dice, ['01_', '02_', '03_', '04_', '05_'])),
    () => {
      const length = Math.floor(dice.next() * text.length)
      truncateSync(file, dice.chance(0.5) ? length : text.lastIndexOf('\n', length) + 1)
      return `cut ${name}`
    },
    () => {
      if (!name.endsWith('.json') || !/^\{.*\}\n$/s.test(text)) return removeAll(name)
      const content = JSON.parse(text)
      const removed = removeField(dice, content)
      writeFileSync(file, `${JSON.stringify(content)}\n`)
      return `remove ${removed} from ${name}`
    },
  ]
  return pick(dice, harms)()
}

describe.each(['1/majority', '2/mixed', '3/answers', '4/checks'])('the sample %s', (name) => {
  const sample = path.join(samples, name)
  const copy = (gone: readonly string[]): string => {
    const dir = tempFolder()
    cpSync(sample, dir, { recursive: true })
    for (const file of gone) rmSync(path.join(dir, file), { force: true })
    return dir
  }

  // Without a summary, the results are made again, which can show more than an old summary has kept.
  it.for([[], ['summary.json'], ['summary.json', 'files.json']].map((gone) => ({ gone })))(
    'gets no better if its files are harmed, without $gone',
    { timeout: 600_000 * ROUNDS },
    async ({ gone }) => {
      const whole = await rebuildResults(copy(gone))
      const rebuilt = await rebuildResults(copy(['summary.json']))
      const before = { ...whole, checks: [...whole.checks, ...rebuilt.checks] }
      for (let seed = 1; seed <= 5 * ROUNDS; seed += 1) {
        const dice = new Prng(seed * 10 + gone.length)
        const dir = copy(gone)
        const what = `seed ${seed}: ${Array.from({ length: 1 + (seed % 2) }, () => harmFolder(dice, dir)).join(', ')}`
        for (const read of [readInspected, rebuildResults]) {
          const after = await read(dir).catch((error) => {
            expect(error.code, what).toMatch(/^RESULTS_(DAMAGED|MISSING)$/)
          })
          if (after === undefined) continue
          expectNoBetter(after, before, what)
          // No agent is blamed for what the folder has lost.
          const blamed = ({ stages }: RunSummary) =>
            stages.flatMap((one) => one.missing.map((agent) => one.name + agent))
          expect.soft(blamed(whole), what).toEqual(expect.arrayContaining(blamed(after)))
        }
      }
    },
  )

  it('gets no better if the decisions have less', { timeout: 600_000 * ROUNDS }, async () => {
    const { summary, lines, yaml, outline, reports } = await inspect(sample)
    const all = await readReports(sample, [...reports.values()].flat())
    const summaryOf = (kept: readonly AgentReport[], count: number = lines.length): RunSummary => {
      const start = startOf(pick(new Prng(1), lines.slice(0, 1)), specOf(lines, yaml, outline))
      const results = new ResultsSoFar('sample', start, outline)
      for (const line of lines.slice(1, count)) {
        const own = kept.filter(({ sequence }) => sequence === line.sequence)
        results.add(decisionOf(line, own, line.members), false, 0)
      }
      return results.summary(endOf(sample, count < lines.length ? null : summary, lines.slice(0, count), outline))
    }
    const before = summaryOf(all)
    for (let count = 1; count < lines.length; count += 1)
      expectNoBetter(summaryOf(all, count), before, `${count} decisions`)
    for (let seed = 1; seed <= 40 * ROUNDS; seed += 1) {
      const dice = new Prng(seed)
      const chosen = pick(dice, all)
      const payload = JSON.parse(chosen.payload)
      // Most fields are in the packed result.
      const part = { result: payload.result }
      const field = removeField(dice, dice.chance(0.8) ? part : payload)
      const changed = { ...chosen, payload: JSON.stringify('result' in payload ? { ...payload, ...part } : payload) }
      const [what, kept] = pick<[string, AgentReport[]]>(dice, [
        ['the report', all.filter((one) => one !== chosen)],
        ['the agent', all.filter(({ agent }) => agent !== chosen.agent)],
        ['the iteration', all.filter(({ sequence }) => sequence !== chosen.sequence)],
        ...Array(5).fill([field, all.map((one) => (one === chosen ? changed : one))]),
      ])
      expectNoBetter(summaryOf(kept), before, `seed ${seed}: ${chosen.agent}, ${chosen.sequence}: without ${what}`)
    }
  })
})
