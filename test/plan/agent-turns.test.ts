/** `steps` lets agents and endpoints take turns. */

import { describe, expect, it } from 'vitest'
import { ownAbout } from '../../src/agent/own-about.ts'
import { TurnWatch } from '../../src/agent/turn-watch.ts'
import { planOfDiagnosis } from '../../src/cli/commands/diagnose-plan.ts'
import { parsePlan, withAgents } from '../../src/plan/mod.ts'

const ENDPOINTS = 'multi_endpoint: { endpoints: ["s3://gw1:9000/bb/", "s3://gw2:9000/bb/"] }'
const planOf = (stages: readonly string[], top = '') =>
  parsePlan(
    `target: s3://gw1:9000/bb/\n${top}\nworkload: [{ op: put, path: a/, size: 1 }]\nstages:\n${stages.map((keys) => `  - { type: execute, ${keys} }\n`).join('')}`,
  )
const hosts = (length: number) => Array.from({ length }, (_, at) => `h${at + 1}`)

describe('turns of agents', () => {
  it('follow the ids of the plan, and the others wait however long one takes', () => {
    const plan = planOf(['steps: { agent: each }'], 'distributed: { agents: [{ id: a }, { id: b }] }')
    expect(plan.stages.map(({ name, turn, spec }) => [name, turn, spec.barrier.untimed])).toEqual([
      ['execute-a', 'a', true],
      ['execute-b', 'b', true],
    ])
    expect(withAgents(plan, ['x'])).toBe(plan)
  })

  it('follow the names of each launch, also in a saved plan', () => {
    const saved = withAgents(planOf(['steps: { agent: each }']), ['a', 'b'])
    expect(parsePlan(saved.yaml).stages.map(({ turn }) => turn)).toEqual(['a', 'b'])
    expect(withAgents(saved, ['a', 'b'])).toBe(saved)
    expect(withAgents(saved, ['c']).stages.map(({ turn }) => turn)).toEqual(['c'])
  })

  it('are at most 16 in a sample', () => {
    const plan = planOf(['steps: { agent: sample }'])
    expect(withAgents(plan, hosts(16)).stages.map(({ turn }) => turn)).toEqual(hosts(16))
    expect(withAgents(plan, hosts(1000)).stages).toHaveLength(16)
  })
})

it('in the turn of an endpoint, all operations go through it', () => {
  const { stages } = planOf(['steps: { endpoint: each }'], ENDPOINTS)
  expect(stages.map(({ name, workFor }) => ({ name, ...workFor('a') }))).toMatchObject([
    { name: 'execute-gw1_9000', ops: [{ uris: ['s3://gw1:9000/bb/a/'] }] },
    { name: 'execute-gw2_9000', ops: [{ uris: ['s3://gw2:9000/bb/a/'] }] },
  ])
})

it.each([
  ['steps: { endpoint: each }', 'needs multi_endpoint'],
  ['steps: { endpoint: [a] }', 'must be each'],
  ['steps: { agent: auto }', 'must be each, sample, suspects, or a list of names'],
  ['steps: { agent: ["a b"] }', "isn't the name of an agent"],
  ['steps: { agent: each, agents: [1] }', "can't be combined with agents"],
  ['steps: { agent: each, concurrency: auto }', 'must run for every value'],
  ['steps: { concurrency: each }', "can't be each"],
])('%s is refused', (keys, message) => expect(() => planOf([keys])).toThrow(message))

describe('the members', () => {
  /** After one stage in which all agents worked at these rates. */
  function watchAfter(steps: string, rates: Readonly<Record<string, number>>, members = Object.keys(rates)): TurnWatch {
    const watch = new TurnWatch(withAgents(planOf(['name: all', `steps: ${steps}`]), Object.keys(rates)).stages)
    expect(watch.reasonToSkip(2)).toBeUndefined()
    const reports = Object.entries(rates).map(([name, ops]) => {
      const load = { ops, seconds: 1, histogram: '' }
      return { name, sequence: 1, payload: JSON.stringify({ offsetMs: 0, about: ownAbout(), load, result: '' }) }
    })
    watch.note({ kind: 'release', sequence: 1, members: members.map((name) => ({ name })), reports } as never)
    return watch
  }

  it('choose two typical agents and the suspects from agreed results', () => {
    const watch = watchAfter('{ agent: suspects }', { a: 100, b: 10, c: 100 })
    expect([2, 3, 4, 5].map((one) => watch.agentIn(one))).toEqual(['a', 'c', 'b', null])
    expect([4, 5].map((one) => watch.reasonToSkip(one))).toEqual([undefined, 'no further agent is suspected'])
  })

  it('leave out all turns of suspects if there is none', () => {
    expect(watchAfter('{ agent: suspects }', { a: 100, b: 90, c: 110 }).reasonToSkip(2)).toBeDefined()
  })

  it('leave out the turn of a lost agent', () => {
    expect(watchAfter('{ agent: each }', { a: 1, b: 1 }, ['b']).reasonToSkip(2)).toBe("a isn't in the run")
  })
})

it.each(['s3://gw1:9000/bb/own/', 'direct:///mnt/own/'])(
  'every measurement of a diagnosis of %s ends in time',
  (uri) => {
    const { stages } = parsePlan(planOfDiagnosis({ uris: [uri], timeMs: 2000, bytes: 2 ** 20, concurrency: 1 }))
    const measured = stages.filter(({ name }) => /reads|writes/.test(name))
    expect([...new Set(measured.map(({ expectedSeconds }) => expectedSeconds))]).toEqual([2])
  },
)
