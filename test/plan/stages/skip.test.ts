/** Stages that the command line leaves out, and the environment that it sets. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { setEnvironment } from '../../../src/cli/session/env-file.ts'
import { parsePlan, readPlanFile, skippedTypes } from '../../../src/plan/mod.ts'
import { refusal } from '../helpers.ts'

function fileWith(text: string): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-skip-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(`${folder}/file`, text)
  return `${folder}/file`
}

const PLAN = `# Objects and a workload
target: null://x/
prepare: { cleanup: true, ensure_objects: [{ base_uri: d/, count: 10 }] }
workload: [{ op: get, path: 'd/*' }]
`
const STAGES = `  # Stages with their own objects
  target: null://x/
  workload: [{ op: get, path: 'own/*' }]
  distributed:
    stages:
      - { name: fill, order: 1, type: prepare, ensure_objects: [{ base_uri: own/, count: 5 }] }
      - { name: read, order: 2, type: execute }
      - { name: script, order: 3, type: custom, command: x }
      - { name: end, order: 4, type: cleanup }
`

describe('--cleanup-run', () => {
  it('runs a cleanup as part of an earlier run, also if the plan has none', async () => {
    const puts = "workload: [{ op: put, path: 'up/', object_size: 1 }]"
    const own = `target: null://x/
distributed:
  stages:
    - { name: fill, order: 1, type: prepare, ensure_objects: [{ base_uri: own/, count: 5 }] }
    - { name: write, order: 2, type: execute, ${puts} }
`
    for (const [text, folder] of [
      [own, 'null://x/own/'],
      [`target: null://x/\nprepare: { ensure_objects: [{ base_uri: d/, count: 5 }] }\n${puts}\n`, 'null://x/d/'],
    ] as const) {
      const command = parseCommandLine(['run', fileWith(text), '--cleanup-run', 'old'], {})
      if (command.name !== 'run') throw new TypeError(command.name)
      expect(command.options.cleanupRun).toBe('old')
      const plan = await readPlanFile(command.options.plan, skippedTypes(command.options))
      const [work, ...others] = parsePlan(plan.yaml).stages.map((stage) => stage.workFor('a'))
      expect(others).toEqual([])
      expect(work).toMatchObject({ type: 'cleanup', objects: [{ baseUris: [folder] }], putUris: ['null://x/up/'] })
    }
  })

  it('accepts no other run ID, and cannot be combined with skipped stages', () => {
    for (const more of [['--run-id', 'new'], ['--skip-prepare']]) {
      const args = ['run', 'plan.yaml', '--cleanup-run', 'old', ...more]
      expect(() => parseCommandLine(args, {})).toThrow('--cleanup-run')
    }
  })
})

describe('skipped stages', () => {
  it.each([
    [[], ['validation', 'prepare', 'execute', 'cleanup'], ['fill', 'read', 'script', 'end']],
    [['--prepare-only'], ['validation', 'prepare'], ['fill']],
    [['--skip-prepare'], ['validation', 'execute', 'cleanup'], ['read', 'script', 'end']],
    [['--no-cleanup'], ['validation', 'prepare', 'execute'], ['fill', 'read', 'script']],
    [
      ['--skip-prepare', '--no-cleanup'],
      ['validation', 'execute'],
      ['read', 'script'],
    ],
  ])('are chosen by flags: %j', async (flags, implied, listed) => {
    for (const [text, expected] of [
      [PLAN, implied],
      [STAGES, listed],
      [
        '{ target: null://x/, prepare: { cleanup: true, ensure_objects: [{ count: 1 }] }, workload: [{ op: list }] }',
        implied,
      ],
    ] as const) {
      const file = fileWith(text)
      const command = parseCommandLine(['validate', file, ...flags], {})
      if (command.name !== 'validate') throw new TypeError(command.name)
      const plan = await readPlanFile(command.options.plan, skippedTypes(command.options))
      expect(plan.stages.map(({ name }) => name)).toEqual(expected)
      expect(plan.stages.map(({ position }) => position)).toEqual(expected.map((_, at) => at + 1))
      // Every agent reads the text that was submitted.
      expect(parsePlan(plan.yaml).stages.map(({ name }) => name)).toEqual(expected)
    }
  })

  it('still know the objects of a skipped prepare stage', async () => {
    const plan = await readPlanFile(fileWith(STAGES), ['prepare'])
    const prepared = [{ baseUris: ['null://x/own/'], count: 5 }]
    expect(plan.stages[0]?.workFor('a')).toMatchObject({ type: 'execute', prepared })
    expect(plan.stages[2]?.workFor('a')).toMatchObject({ type: 'cleanup', objects: prepared })
  })

  it('are added to those that the plan itself skips', async () => {
    const plan = await readPlanFile(fileWith(`skip: [cleanup]\n${PLAN}`), ['prepare'])
    expect(plan.stages.map(({ name }) => name)).toEqual(['validation', 'execute'])
    expect(plan.yaml).toBe(`skip: [cleanup, prepare]\n${PLAN}`)
  })

  it('cannot be all stages', () => {
    const stages = 'distributed: { stages: [{ order: 1, type: cleanup }] }'
    expect(refusal(`skip: [cleanup]\n${stages}\n`).message).toMatch(/^p\.yaml:1:7: skip leaves no stage to run/)
  })
})

it('--prepare-only and --skip-prepare exclude each other', () => {
  expect(() => parseCommandLine(['validate', 'x', '--prepare-only', '--skip-prepare'], {})).toThrow(
    /cannot be combined/,
  )
})

it('--env-file sets variables, and replaces those that are set', async () => {
  const [kept, changed] = [process.env.PACELINE_TEST_KEPT, process.env.PACELINE_TEST_CHANGED]
  onTestFinished(() => {
    Object.assign(process.env, { PACELINE_TEST_KEPT: kept ?? '', PACELINE_TEST_CHANGED: changed ?? '' })
  })
  Object.assign(process.env, { PACELINE_TEST_KEPT: 'a', PACELINE_TEST_CHANGED: 'b' })
  await setEnvironment(fileWith('# Credentials\nPACELINE_TEST_CHANGED="c d"\n'))
  expect([process.env.PACELINE_TEST_KEPT, process.env.PACELINE_TEST_CHANGED]).toEqual(['a', 'c d'])
  await expect(setEnvironment('/nowhere/x')).rejects.toMatchObject({ code: 'ENV_FILE', exitCode: 2 })
})
