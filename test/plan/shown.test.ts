import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { describe, expect, it } from 'vitest'
import { comparedKeysOf } from '../../src/plan/compared/keys.ts'
import { lackingVariables, storedPlan, withInherited } from '../../src/plan/inherited.ts'
import { settingText } from '../../src/plan/language/set-flag.ts'
import { describedOutline, describePlan, parsePlan, planOfText, readPlanFile } from '../../src/plan/mod.ts'
import { shownPlan } from '../../src/plan/shown.ts'
import { planOfJob } from '../../src/plan/stages/one-stage.ts'
import { tempFolder } from '../io/helpers.ts'

const PUT = 'target: "s3://bucket/", workload: [{ op: put, path: a/, size: 1KiB }]'
const stage = (keys: string): string => `{ target: "null://x/", stages: [{ ${keys} }] }`
const fio = (lines: string, keys = ''): string => stage(`type: fio, job: ${JSON.stringify(`[a]\n${lines}\n`)}, ${keys}`)
const variable = (name: string): string => `\${${name}}`

/** Each has the word "m4rk" in one place. */
const PLANS = [
  `{ ${PUT}, headers: { x-team: m4rk } }`,
  `{ ${PUT}, tags: { team: m4rk } }`,
  `{ ${PUT}, "h\\x65aders": { x-team: m4rk } }`,
  `{ target: "s3://bucket/", workload: [{ op: put, path: a/, size: 1KiB, headers: { x-team: m4rk } }] }`,
  `{ ${PUT}, before: [{ command: sh, args: [-c, login m4rk] }] }`,
  `{ ${PUT}, during: [{ at: 1s, command: login, env: { A: m4rk } }] }`,
  `{ ${PUT}, during: [{ at: 1s, command: login m4rk }] }`,
  `{ ${PUT}, during: [{ at: 1s, command: A=m4rk login }] }`,
  `{ ${PUT}, distributed: { agents: [{ id: a, env: { A: m4rk } }] } }`,
  `{ ${PUT}, distributed_env: { A: m4rk } }`,
  `{ ${PUT}, headers: { x-team: new } } # It was m4rk.`,
  stage('type: custom, command: login, args: [&word m4rk, *word], env: { A: *word }'),
  fio('exec_postrun=login m4rk'),
  fio('exec_postrun=true;m4rk'),
  fio('option_of_next_year=m4rk'),
  fio('; http_pass=m4rk\nhttp_pass=new'),
  fio(`exec_postrun=login ${variable('A')}`, 'env: { A: m4rk }'),
  fio(`description=${variable('A')}`, 'env: { A: m4rk }'),
  fio(`bs=4k ; ${variable('A')}`, 'env: { A: m4rk }'),
]

describe.each(PLANS)('%s', (yaml) => {
  it('is shown and outlined without its private text, and is still a plan', () => {
    const shown = shownPlan(yaml)
    expect(shown + JSON.stringify(describedOutline(parsePlan(yaml), [{ name: 'a' }]))).not.toContain('m4rk')
    expect(parsePlan(shown).stages).toHaveLength(parsePlan(yaml).stages.length)
    expect(shownPlan(shown)).toBe(shown)
  })
})

it('the shown plan and its hash are the same for any private text, so they confirm no guess', () => {
  for (const yaml of PLANS) expect(shownPlan(yaml.replace('m4rk', 'other'))).toBe(shownPlan(yaml))
})

it('the checksums in the shown plan of an older folder are hidden too', () => {
  const old = stage('type: custom, command: "login... text #3fa1", args: ["text #00b2"]')
  expect(shownPlan(old)).toMatch(/command: login\.\.\. <private>.*<private>/s)
  expect(shownPlan(old)).not.toContain('text #')
})

it('a comparison tells private texts apart', () => {
  const same = PLANS.filter((yaml) => {
    const [one, other] = comparedKeysOf([yaml, yaml.replace('m4rk', 'other')].map((one) => ({ yaml: one, agents: [] })))
    return isDeepStrictEqual(one, other)
  })
  expect(same).toEqual(PLANS.filter((yaml) => /# It was|; http_pass/.test(yaml)))
})

it.each([
  `{ ${PUT} } # A comment about env.`,
  stage('type: custom, command: ./login, steps: { env.HOST: [a, b] }'),
  fio(`readwrite=read\niodepth=${variable('QD')}\ndirectory=${variable('DIR')}`, 'env: { QD: 4, DIR: /mnt }'),
  `{ ${PUT}, expect: { entries: { tags: { p99_below: 1s } } } }`,
])('%s has no private text', (yaml) => {
  expect(shownPlan(yaml)).toBe(yaml)
})

it('a plan with checksums is refused, but a cleanup needs no variables of fio', async () => {
  const file = path.join(tempFolder(), 'plan.yaml')
  writeFileSync(file, shownPlan(`{ ${PUT}, before: [{ command: rm, args: [a] }] }`))
  await expect(readPlanFile(file)).rejects.toThrow('in place of private texts')

  const job = `[a]\nexec_postrun=${variable('NOT_IN_THIS_SHELL')}\n`
  writeFileSync(file, storedPlan(planOfJob(job, 'a.fio', { NOT_IN_THIS_SHELL: 'true' })))
  await expect(readPlanFile(file)).rejects.toThrow('put NOT_IN_THIS_SHELL=... before')
  expect((await readPlanFile(file, [], 'earlier')).stages).toMatchObject([{ cleans: true }])
})

it('--set refuses the dots that a printed command has in place of a private text', async () => {
  await expect(planOfText(`{ ${PUT} }`, 'a.yaml', [], null, ['headers.x-team=...'])).rejects.toThrow(
    'in place of the dots',
  )
})

it('a text that is no YAML is not shown', () => {
  expect(shownPlan('env: { A: m4rk')).toBe('')
})

it('validate shows the whole command, because its user must know what will run', () => {
  const { stages } = describePlan(parsePlan(stage('type: custom, command: login, args: [m4rk], env: { A: b }')))
  expect(stages.at(-1)?.work).toBe('A=b login m4rk')
})

it.each([
  ['headers.x-team', 'm4rk', '...'],
  ['stages.a.env.A', 'm4rk', '...'],
  ['before', '[{ command: sh, args: [m4rk] }]', '...'],
  ['stages.a', '{"env":{"A":"m4rk"}}', '...'],
  ['fio.exec_postrun', 'login m4rk', '...'],
  ['fio.iodepth', '4', '4'],
  ['kms_key_id', 'alias/token', 'alias/token'],
])('--set %s=%s is shown with %s', (key, value, shown) => {
  expect(settingText(key, value)).toBe(`${key}=${shown}`)
})

describe.each(['m4rk', 'm4rk: "a" #\n b\n', 'null'])("the variable %j of a user's shell", (A) => {
  const job = `[a]\niodepth=${variable('QD')}\nexec_postrun=login ${variable('A')}\n`
  const plan = parsePlan(planOfJob(job, 'a.fio', { QD: '77', A }))
  const stored = storedPlan(plan.yaml)
  const workOf = (yaml: string) => parsePlan(yaml).stages.at(-1)?.workFor('a')

  it('reaches the agents, but is not stored', () => {
    expect(workOf(plan.yaml)).toMatchObject({ env: { QD: '77', A } })
    expect(stored).not.toMatch(/m4rk|null/)
    expect(workOf(stored)).toHaveProperty('env', { QD: '77' })
  })

  it('comes from the shell again, and gives the same plan', () => {
    const again = withInherited(stored, { A, QD: '1' })
    expect(workOf(again)).toEqual(workOf(plan.yaml))
    expect(parsePlan(again).hash).toBe(plan.hash)
    expect([{ A }, { A: 'other' }, {}].map((shell) => lackingVariables(stored, shell))).toEqual([[], ['A'], ['A']])
  })
})
