/** Text in a plan keeps the meaning that was typed, wherever it occurs. */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { printableJson } from '../../../src/cli/terminal/json.ts'
import { now, resolveContainment } from '../../../src/io/mod.ts'
import { describePlan, parsePlan, renderPlanDescription } from '../../../src/plan/mod.ts'
import { printable } from '../../../src/shared/width.ts'
import type { StageWork } from '../../../src/work/types.ts'
import { createTestEngine } from '../../io/test-plan.ts'
import { refusal } from '../helpers.ts'
import { LOOKALIKES, type WrittenText, writtenTexts } from '../plan-texts.ts'

const SEED = 20_261_218

function customPlan(command: string, args: readonly WrittenText[], env: readonly WrittenText[] = []): string {
  return `distributed:
  stages:
    - order: 1
      type: custom
      command: ${JSON.stringify(command)}
      args:
${args.map(({ yaml }) => `        - ${yaml}\n`).join('')}
      env:
${env.map(({ yaml }, at) => `        V${at}: ${yaml}\n`).join('')}
`
}

async function run(work: StageWork, allow: readonly string[]) {
  const engine = createTestEngine(resolveContainment(allow, true))
  try {
    const context = { run: 'r', plan: 1, stage: 's', sequence: 1, agent: 'a', agentIndex: 0, agents: ['a'], seed: 1 }
    const stage = await engine.arm(work, context)
    return await stage.run({ startAt: now(), signal: new AbortController().signal })
  } finally {
    await engine.close()
  }
}

describe('unquoted text that YAML reads as a number, a boolean or nothing stays what was typed', () => {
  it.each(LOOKALIKES)('%s', (typed) => {
    const plan = parsePlan(`target: null://x/
prepare: { ensure_objects: [{ base_uri: ${typed === '~' || typed === 'null' ? `'${typed}'` : typed}, count: 1 }] }
distributed:
  stages:
    - { order: 1, type: custom, command: x, args: [${typed}, &a ${typed}, *a], env: { A: ${typed}, True: b } }
    - { order: 2, type: prepare }
`)
    expect(plan.stages[0]?.workFor('a')).toMatchObject({ args: [typed, typed, typed], env: { A: typed, True: 'b' } })
    expect(plan.stages[1]?.workFor('a')).toMatchObject({ objects: [{ baseUris: [`null://x/${typed}/`] }] })
  })

  it('as names of stages and agents, and merged from elsewhere', () => {
    const plan = parsePlan(`target: null://x/
distributed:
  agents: [{ id: 007 }, { id: 1.10 }]
  stages:
    - &first { name: 1.10, order: 1, type: validation }
    - { <<: *first, order: 2 }
    - { <<: *first, name: 0x1F, order: 3 }
`)
    expect(plan.wanted).toEqual({ kind: 'names', names: ['007', '1.10'] })
    expect(plan.stages.map(({ name }) => name)).toEqual(['1.10', '1.10', '0x1F'])
  })

  it('but a key without a value counts as omitted', () => {
    const plan = parsePlan('target: null://x/\ndistributed: { stages: [{ name: null, order: 1, type: validation }] }\n')
    expect(plan.stages[0]?.name).toBe('validation')
    expect(refusal(customPlan('x', [{ text: '', yaml: '' }])).message).toMatch(/args\[0\] is missing/)
  })
})

it.each([
  ['0755', 755],
  ['0x10', 16],
  ['0o17', 15],
  ['1e2', 100],
  ['+5', 5],
  ['2.0', 2],
  ['"10,000"', 10_000],
])('the number %s is %d, as in YAML', (typed, lanes) => {
  const plan = parsePlan(`target: null://x/\nconcurrency: ${typed}\nworkload: [{ op: list }]\n`)
  expect(plan.stages[1]?.workFor('a')).toMatchObject({ concurrency: lanes })
})

it('any text arrives unchanged in the arguments and the environment of a command', async () => {
  const texts = writtenTexts(SEED, 300, { controls: true })
  // Results mask these texts in the output, so the command writes them to a file.
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-text-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = path.join(folder, 'seen.json')
  const script = `require('node:fs').writeFileSync(${JSON.stringify(file)}, JSON.stringify([process.argv.slice(1), process.env]))`
  const args = [...['-e', script, '--'].map((text) => ({ text, yaml: JSON.stringify(text) })), ...texts]
  const plan = parsePlan(customPlan(process.execPath, args, texts))
  const { reason } = await run(plan.stages[0]?.workFor('a') as StageWork, [])
  expect(reason).toBe('')
  const [argv, env] = JSON.parse(readFileSync(file, 'utf8'))
  expect(argv).toEqual(texts.map(({ text }) => text))
  expect(texts.map((_, at) => env[`V${at}`])).toEqual(texts.map(({ text }) => text))
})

it('any text without slashes names a folder exactly', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-text-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const texts = writtenTexts(SEED + 1, 200, { controls: false }).filter(
    ({ text }) => !/\/|^\.{1,2}$|^~$|^null$/.test(text),
  )
  const plan = parsePlan(`target: ${JSON.stringify(`file://${folder}/`)}
prepare:
  ensure_objects:
${texts.map(({ yaml }) => `    - { base_uri: ${yaml}, count: 1, size: 1 }\n`).join('')}
`)
  const { reason } = await run(plan.stages[1]?.workFor('a') as StageWork, [`file://${folder}/`])
  expect(reason).toBe('')
  expect(readdirSync(folder).sort()).toEqual([...new Set(texts.map(({ text }) => text))].sort())
})

it('any target folder is checked and filled as it is named, beside one that a pattern would also match', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-text-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const texts = writtenTexts(SEED + 3, 200, { controls: false }).map(({ text }) => text)
  const names = texts.filter((text) => !/\/|^\.{1,2}$/.test(text))
  const planFor = (name: string) =>
    parsePlan(`target: ${JSON.stringify(`file://${folder}/${name}/`)}
workload: [{ op: put, path: new/, size: 1 }]
distributed: { stages: [{ order: 1, type: validation }, { order: 2, type: hybrid, expected_tasks: 3 }] }
`)
  for (const name of names) {
    const targets = [{ uri: `file://${folder}/${name}/new/`, writes: true }]
    expect(planFor(name).stages[0]?.workFor('a')).toMatchObject({ targets })
  }
  const odd = 'a [b] {c,d} Why?*'
  for (const name of ['a [b] {c,d} Why1', odd]) {
    for (const { workFor } of planFor(name).stages) {
      // Only this folder is allowed: anything else would be refused.
      expect(await run(workFor('a'), [`file://${folder}/${name}/`])).toMatchObject({ status: 'ok', errorSamples: [] })
    }
  }
  expect(readdirSync(folder).sort()).toEqual([odd, 'a [b] {c,d} Why1'].sort())
})

it('validation shows any command whole, as one would type it in bash, and nothing that acts on a terminal', () => {
  const texts = writtenTexts(SEED + 2, 300, { controls: true })
  const plan = parsePlan(customPlan('/bin/my tool', texts, texts))
  const description = describePlan(plan)
  const typed = description.stages[0]?.work ?? ''
  const words = execFileSync('bash', ['--norc', '-c', `printf '%s\\0' ${typed}`], { env: { LC_ALL: 'C.UTF-8' } })
  expect(words.toString().split('\0').slice(0, -1)).toEqual([
    ...texts.map(({ text }, at) => `V${at}=${text}`),
    '/bin/my tool',
    ...texts.map(({ text }) => text),
  ])
  const json = [...printableJson(description)].join('')
  expect(JSON.parse(json)).toEqual(JSON.parse(JSON.stringify(description)))
  expect(json.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u200b\u202e\u2028\ufeff]/u)
  const shown = renderPlanDescription(description)
  expect(shown).toContain(typed)
  expect(shown.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u200b\u202e\u2028\ufeff]/u)
})

it('hidden characters of names and folders are visible', () => {
  const plan = parsePlan(`target: "null://x/\\u202egnp\\u009b2J/"
workload: [{ op: list }]
distributed: { stages: [{ name: "a\\u202eb", order: 1, type: execute }] }
`)
  const shown = renderPlanDescription(describePlan(plan))
  expect(shown).toContain('target: null://x/\\u202egnp\\u009b2J/\n')
  expect(shown).toContain('1 a\\u202eb: execute')
  expect(printable('a\n\t\u001b[2J👩‍👩‍👧')).toBe('a\\n\\t\\x1b[2J👩‍👩‍👧')
})

it('half a surrogate pair is refused, as no file or command could hold it', () => {
  expect(refusal(customPlan('x', [{ text: '', yaml: '"\\ud800"' }])).message).toMatch(/half of a surrogate pair/)
})
