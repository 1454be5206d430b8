/** What `paceline validate` says about the work of all agents. */

import { describe, expect, it } from 'vitest'
import { describePlan, parsePlan, renderPlanDescription } from '../../src/plan/mod.ts'

function planFor(agents: number, stages: number, agent: (number: number) => string, more = ''): string {
  const types = ['prepare', 'execute', 'cleanup', 'validation']
  return `target: null://x/
prepare: { ensure_objects: [{ base_uri: d/, count: 1000, size: 4KiB }, { base_uri: null://all/, count: 10, size: 1 }] }
workload: [{ op: get, path: 'd/*' }, { op: put, path: n/, size: 1KiB }]
distributed:
  ${more}
  agents: [${Array.from({ length: agents }, (_, at) => agent(at)).join(', ')}]
  stages:
${Array.from({ length: stages }, (_, at) => `    - { name: s${at}, order: ${at}, type: ${types[at % 4]} }\n`).join('')}
`
}

function objectsWithOwnTargets(agents: number, stages: number): number | null | undefined {
  const plan = planFor(agents, stages, (at) => `{ id: a${at}, target_override: null://${at}/ }`)
  return describePlan(parsePlan(plan)).stages[0]?.objects
}

describe('a thousand agents and fifty stages', () => {
  it.each([
    ['one target', (at: number) => `{ id: a${at} }`, '', 1010],
    ['two targets', (at: number) => `{ id: a${at}, target_override: null://${at % 2}/ }`, '', 2010],
    ['folders of their own', (at: number) => `{ id: a${at} }`, 'tree_creation_mode: isolated', 1_010_000],
  ])('with %s count each object once', (_, agent, more, objects) => {
    const { stages } = describePlan(parsePlan(planFor(1000, 50, agent, more)))
    expect(stages[0]?.objects).toBe(objects)
  })

  it('with a target each count each object once', { tags: ['soak'] }, () => {
    expect(objectsWithOwnTargets(1000, 50)).toBe(1_000_010)
  })
})

it('a hundred agents with a target each count each object once', () => {
  expect(objectsWithOwnTargets(100, 8)).toBe(100_010)
})

it('a plan without a target has none in its description, and a note', () => {
  const plan = `workload: [{ op: get, path: 'd/*' }]
distributed: { stages: [{ name: read, order: 1, type: execute, duration: 1s }] }`
  const description = describePlan(parsePlan(plan))
  expect(description.targets).toEqual([])
  expect(renderPlanDescription(description)).toMatch(/stage "read" will fail: relative paths need a target/)
})

it('a plan says what it writes, what its cleanup deletes, and what it runs', () => {
  const effectsOf = (yaml: string) => describePlan(parsePlan(yaml)).effects
  const plan = `target: file:///mnt/x/
prepare: { cleanup: true, ensure_objects: [{ base_uri: d/, count: 1000, size: 1KiB }] }
workload: [{ op: get, path: 'd/*' }]
`
  expect(effectsOf(plan)).toEqual([
    'This plan writes 1,000 objects (1000 KiB) to file:///mnt/x/d/.',
    'The cleanup deletes the prepared objects in file:///mnt/x/d/, even if they were there before.',
  ])
  expect(effectsOf(plan.replace('cleanup: true', 'cleanup: false')).join()).toMatch(/no cleanup stage, so they stay/)
  expect(effectsOf('target: null://x/\nworkload: [{ op: put, path: d/, size: 1KiB }]')).toEqual([])
  const command = 'distributed: { stages: [{ order: 1, type: custom, command: ls }] }'
  expect(effectsOf(command)).toEqual(['This plan runs commands on each agent.'])
})

it('a plan says that its fio jobs destroy the data of a device', () => {
  const effectsOf = (job: string) =>
    describePlan(parsePlan(`stages: [{ name: fio, type: fio, job: ${JSON.stringify(job)} }]`)).effects
  const lost = 'This plan runs fio jobs on each agent. They overwrite the raw device /dev/none. The data there is lost.'
  expect(effectsOf('[a]\nrw=write\nfilename=/dev/none')).toEqual([lost])
  expect(effectsOf('[a]\nrw=write\ndirectory=/dev\nfilename=none\n[b]\nrw=write\nfilename=/data')).toEqual([
    `${lost} They write to /data. Files that fio creates stay.`,
  ])
})

it('a plan announces each command of its fio jobs once, without the values of its variables', () => {
  const job = '[global]\nexec_postrun=login ${KEY}\n[a]\n[b]\nioengine=exec\nprogram=/bin/sleep\narguments=1'
  const plan = parsePlan(`stages: [{ type: fio, env: { KEY: secret }, job: ${JSON.stringify(job)} }]`)
  expect(describePlan(plan).effects.slice(1)).toEqual([
    expect.stringMatching(/^After a fio job, this runs on each agent: login \$\{KEY}$/),
    'As a fio job, this runs on each agent: /bin/sleep 1',
  ])
})

it('a plan says where its fio jobs write', () => {
  const job = JSON.stringify('[r]\nfilename=/read\n[a]\nrw=write\nfilename=${TO}\n[b]\nrw=randrw\ndirectory=/mnt/x')
  const effectsWith = (more: string) =>
    describePlan(
      parsePlan(`distributed: { stages: [{ order: 1, type: fio, env: { TO: /data }, job: ${job} }${more}] }`),
    ).effects
  expect(effectsWith('')).toEqual([
    'This plan runs fio jobs on each agent. They write to /data, files in /mnt/x. Files that fio creates stay.',
  ])
  expect(effectsWith(', { order: 2, type: cleanup }').join()).toContain('The cleanup deletes the data files')
})
