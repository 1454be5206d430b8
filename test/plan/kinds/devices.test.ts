/** What plans may do with raw devices. No device is opened. */

import { expect, it } from 'vitest'
import { planOfDevice } from '../../../src/cli/commands/profile/plan.ts'
import { describePlan, parsePlan } from '../../../src/plan/mod.ts'

const TARGET = 'target: /dev/none\n'
const READ = 'workload: [{ op: read }]\n'

function opOf(text: string, agent = 'a', members = [agent]) {
  const work = parsePlan(text).stages[1]?.workFor(agent, members)
  return work !== undefined && 'ops' in work ? work.ops[0] : undefined
}

it.each([
  [`${TARGET}workload: [{ op: put, size: 4KiB }]`, "put isn't possible on the raw device /dev/none"],
  [`${TARGET}workload: [{ op: list }]`, "list isn't possible"],
  [`${TARGET}workload: [{ op: mkdir }]`, "mkdir isn't possible"],
  ['workload: [{ op: delete, path: "direct:///dev/none" }]', "delete isn't possible"],
  [`${TARGET}workload: [{ op: write, path: "*" }]`, "can't have a path"],
  [`${TARGET}${READ}prepare: { ensure_objects: [{ count: 1 }] }`, "objects can't be prepared"],
  [`${TARGET}stages: [{ type: consistency }]`, 'a consistency stage needs a folder'],
  [`target: file:///dev/none\n${READ}`, 'Write direct:///dev/none'],
  [`${TARGET}workload: [{ op: read }, { op: get, path: "null://a" }]`, "can't be in one workload"],
  [`${TARGET}size: 1MiB\nworkload: [{ op: write, offset: 4KiB, size: 1MiB }]`, "within the plan's size"],
  [`target: /mnt/a\nsize: 1MiB\n${READ}`, 'is only for a raw device'],
  ['target: /mnt/a\nworkload: [{ op: write, offset: 4KiB }]', 'offset is only for a raw device'],
])('refuses %j', (text, sentence) => expect(() => parsePlan(text)).toThrow(sentence))

it('accepts a region of a device that only other hosts have, but not of a folder here', () => {
  const plan = (place: string) => `target: direct://${place}\nsize: 1MiB\n${READ}`
  expect(parsePlan(plan('/paceline-none')).targetsFor('a')).toEqual(['direct:///paceline-none'])
  expect(() => parsePlan(plan('/usr'))).toThrow('is only for a raw device')
})

it("an entry's region lies within the plan's, and the announcement names it", () => {
  const text = `${TARGET}offset: 1MiB\nsize: 8MiB\nworkload: [{ op: write, offset: 2MiB }]`
  expect(opOf(text)).toMatchObject({
    uris: ['direct:///dev/none'],
    device: { offset: 3 * 2 ** 20, bytes: 6 * 2 ** 20 },
  })
  const plan = parsePlan(text)
  expect(describePlan(plan).effects.join()).toContain(
    'overwrites 6.00 MiB of the raw device /dev/none, from byte 3,145,728',
  )
  expect([plan.pathsFor?.('a'), plan.placesFor('a')]).toMatchObject([[], [{ uri: 'direct:///dev/none', writes: true }]])
})

it('only agents with the same device share its blocks', () => {
  const text = `${TARGET}${READ}distributed: { agents: [{ id: a }, { id: b }, { id: c, target_override: /dev/other }] }`
  const uses = ['a', 'c'].map((agent) => opOf(text, agent, ['a', 'b', 'c']))
  expect(uses.map((op) => [op?.uris, op?.device?.sharers])).toEqual([
    [['direct:///dev/none'], ['a', 'b']],
    [['direct:///dev/other'], ['c']],
  ])
})

it('a profile only writes if it is asked to', () => {
  const writes = (isAsked: boolean) =>
    parsePlan(planOfDevice({ target: '/dev/none', timeMs: 60_000, bytes: null, writes: isAsked }).text).placesFor('a')
  expect([writes(false), writes(true)]).toMatchObject([[{ writes: false }], [{ writes: true }]])
})

it.each([
  ['/dev/none', 0],
  ['direct:///dev/none', 0],
  ['/dev/shm/a', 1],
])('on %s, the size of a write gets %i notes that it has no effect', (target, count) => {
  const { notices } = parsePlan(`target: ${target}\nworkload: [{ op: write, size: 1MiB${count ? ', path: a' : ''} }]`)
  expect(notices.filter(({ message }) => message.includes('size has no effect'))).toHaveLength(count)
})
