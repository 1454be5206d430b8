/** Groups whose members are in this process. */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { Budget } from '../../../src/mesh/links/guard.ts'
import { generateSecret } from '../../../src/mesh/mod.ts'
import { type Group, type GroupOptions, joinGroup } from '../../../src/mod.ts'

let folder: string
beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'paceline-group-'))
  vi.stubEnv('TMPDIR', folder)
})
afterAll(async () => {
  vi.unstubAllEnvs()
  await rm(folder, { recursive: true, force: true })
})

const members: Group[] = []
afterEach(async () => {
  await Promise.all(members.splice(0).map((member) => member.leave()))
})

async function join(group: string, name: string, options: Partial<GroupOptions> = {}): Promise<Group> {
  const member = await joinGroup(group, { name, size: 3, ...options })
  members.push(member)
  return member
}

async function three(group: string, options: Partial<GroupOptions> = {}): Promise<[Group, Group, Group]> {
  return await Promise.all([join(group, 'c', options), join(group, 'a', options), join(group, 'b', options)])
}

it('all members get the same data at each meeting', async () => {
  const group = await three('same')
  const first = await Promise.all(group.map((member) => member.meet({ from: member.name })))
  const data = new Map(['a', 'b', 'c'].map((name) => [name, { from: name }]))
  const leader = expect.stringMatching(/^[abc]$/)
  const meeting = { number: 1, data, members: ['a', 'b', 'c'], leader, joined: ['a', 'b', 'c'], lost: [] }
  expect(first).toEqual([meeting, meeting, meeting])
  const numbers = await Promise.all(
    group.map(async (member) => {
      let number = 1
      while (number < 250) ({ number } = await member.meet(number))
      return number
    }),
  )
  expect(numbers).toEqual([250, 250, 250])
})

it('newcomers join at the next meeting, and others continue after one has left', async () => {
  const [c, a, b] = await three('change')
  await Promise.all([a, b, c].map((member) => member.meet(1)))
  await c.leave()
  const d = await join('change', 'd')
  const meetings = await Promise.all([a, b, d].map((member) => member.meet(2)))
  const expected = { number: 2, members: ['a', 'b', 'd'], joined: ['d'], lost: [{ name: 'c', reason: 'left' }] }
  expect(meetings).toMatchObject([expected, expected, expected])
  await b.leave()
  await d.leave()
  expect(await a.meet(3)).toMatchObject({ number: 3, members: ['a'] })
  await expect(b.meet(3)).rejects.toMatchObject({ code: 'LEFT' })
})

it('a member with another label gets an error, and may meet again', async () => {
  const [c, a, b] = await three('labels')
  await Promise.all([a, b, c].map((member) => member.meet()))
  const late = expect(c.meet(0, { label: 'one' })).rejects.toMatchObject({
    code: 'OUT_OF_STEP',
    message: expect.stringContaining('"two"'),
  })
  const [meeting] = await Promise.all([a, b].map((member) => member.meet(0, { label: 'two' })))
  await late
  expect(meeting).toMatchObject({ members: ['a', 'b'], lost: [{ name: 'c', reason: 'out of step' }] })
  const again = await Promise.all([a, b, c].map((member) => member.meet(0, { label: 'three' })))
  expect(again[0]).toMatchObject({ number: 3, members: ['a', 'b', 'c'], joined: ['c'] })
})

it('all_or_nothing: different labels are an error for everybody', async () => {
  const group = await three('strict', { policy: 'all_or_nothing' })
  const results = await Promise.allSettled(group.map((member) => member.meet(0, { label: member.name })))
  expect(results).toMatchObject(group.map(() => ({ status: 'rejected', reason: { code: 'OUT_OF_STEP' } })))
})

it('a meeting ends without members that are later than timeoutMs', async () => {
  const [c, a, b] = await three('late', { timeoutMs: 300 })
  const [meeting] = await Promise.all([a.meet(1), b.meet(1)])
  expect(meeting).toMatchObject({ number: 1, members: ['a', 'b'] })
  await expect(c.meet(1)).rejects.toMatchObject({ code: 'EXCLUDED' })
})

it('data that is too large is refused at once, and the member may bring less', async () => {
  const [c, a, b] = await three('large')
  await expect(a.meet('x'.repeat(5 * 1024 * 1024))).rejects.toMatchObject({ code: 'TOO_LARGE' })
  expect(await Promise.all([a, b, c].map((member) => member.meet('x')))).toMatchObject([{ number: 1 }, {}, {}])
})

it.each([
  ['is not ASCII', '語'.repeat(1_500_000)],
  ['has many quotes', Array.from({ length: 1_300_000 }, () => '')],
])('the limits count encoded bytes: data that %s', async (_, data) => {
  const group = await Promise.all([...'abcde'].map((name) => join('bytes', name, { size: 5 })))
  await expect(group[0]?.meet(data)).rejects.toMatchObject({ code: 'TOO_LARGE' })
  expect(await Promise.all(group.map((member) => member.meet('語"')))).toMatchObject(group.map(() => ({ number: 1 })))
})

it('members that exchange more than a flood guard allows are not refused', async () => {
  const refuse = vi.spyOn(Budget.prototype, 'take').mockImplementation((amount = 1) => amount < 10_000)
  onTestFinished(() => refuse.mockRestore())
  const group = await three('flood')
  const data = 'x'.repeat(1_000_000)
  for (const number of [1, 2, 3]) {
    const meetings = await Promise.all(group.map((member) => member.meet(data)))
    expect(meetings.map((one) => [one.number, one.lost, one.data.size])).toEqual(group.map(() => [number, [], 3]))
  }
})

it('values that JSON would change are refused with their path', async () => {
  const a = await join('values', 'a', { size: 1 })
  const cycle: unknown[] = []
  cycle.push(cycle)
  const wrong: [unknown, string][] = [
    [new Map([['k', 1]]), 'data is of type Map'],
    [{ done: new Set(['x']) }, 'data.done is of type Set'],
    [{ 'a b': [1, new Uint8Array(2)] }, 'data["a b"][1] is of type Uint8Array'],
    [[Buffer.from('x')], 'data[0] is of type Uint8Array'],
    [{ mean: Number.NaN }, 'data.mean is NaN'],
    [{ big: 1n }, 'data.big is of type BigInt'],
    [cycle, "data can't be written as JSON"],
  ]
  for (const [data, words] of wrong) {
    await expect(a.meet(data)).rejects.toMatchObject({ code: 'BAD_OPTION', message: expect.stringContaining(words) })
  }
  const { data } = await a.meet({ at: new Date(0), none: undefined, text: 'one\ntwo' })
  expect(data.get('a')).toEqual({ at: '1970-01-01T00:00:00.000Z', text: 'one\ntwo' })
})

it('a member that is alone keeps meeting, and lets a newcomer in meanwhile', async () => {
  const a = await join('alone', 'a', { size: 1 })
  const second = join('alone', 'b', { size: 1 }).then((b) => b.meet())
  let meeting = await a.meet()
  while (meeting.members.length === 1) meeting = await a.meet()
  expect(meeting.number).toBeGreaterThan(2)
  expect(await second).toEqual(meeting)
})

it('timeoutMs counts from when a majority is ready, not from an early member or newcomer', async () => {
  const [c, a, b] = await three('early', { timeoutMs: 50 })
  const d = await join('early', 'd', { timeoutMs: 50 })
  const early = [a.meet(), d.meet()]
  // Longer than the timeout, and than the time that a newly met member gets to report.
  await sleep(2000)
  const meetings = await Promise.all([...early, b.meet(), c.meet()])
  expect(meetings).toMatchObject(meetings.map(() => ({ number: 1, members: ['a', 'b', 'c', 'd'] })))
})

it.each(['majority', 'all_or_nothing'] as const)(
  '%s: members that leave while they wait are not lost',
  async (policy) => {
    const stop = new AbortController()
    const [a, b, c] = await Promise.all([
      join('leaving', 'a', { policy }),
      join('leaving', 'b', { policy }),
      join('leaving', 'c', { policy, signal: stop.signal }),
    ])
    await Promise.all([a, b, c].map((member) => member.meet()))
    const waiting = Promise.allSettled([b.meet(), c.meet()])
    stop.abort('enough')
    await Promise.all([b.leave(), c.leave()])
    expect(await waiting).toMatchObject([{ reason: { code: 'LEFT' } }, { reason: 'enough' }])
    const lost = ['b', 'c'].map((name) => ({ name, reason: 'left' }))
    expect(await a.meet()).toMatchObject({ number: 2, members: ['a'], lost })
  },
)

it('a newcomer joins a group that has shrunk below its size', async () => {
  const [c, a, b] = await three('shrunk')
  await Promise.all([a, b, c].map((member) => member.meet()))
  await Promise.all([b.leave(), c.leave()])
  const d = await join('shrunk', 'd')
  expect(await Promise.all([a.meet(), d.meet()])).toMatchObject([{ members: ['a', 'd'] }, { number: 2 }])
})

it('a wrong secret is named, and keeps nobody else from meeting', async () => {
  const options = { size: 2, listen: '127.0.0.1:0', secret: generateSecret() }
  const a = join('secret', 'a', options)
  await expect(
    join('secret', 'x', { ...options, secret: generateSecret(), joinTimeoutMs: 2000 }),
  ).rejects.toMatchObject({
    code: 'NOT_ENOUGH_MEMBERS',
    message: expect.stringContaining('the same secret'),
  })
  await Promise.all([a, join('secret', 'b', options)])
})

it('a second member of the same name is refused', async () => {
  const [a] = await Promise.all([join('names', 'a', { size: 2 }), join('names', 'b', { size: 2 })])
  await expect(join('names', 'a', { size: 2 })).rejects.toMatchObject({ code: 'NAME_TAKEN' })
  expect(a.name).toBe('a')
})

it('joining ends if too few members come, or if the program wants that', async () => {
  await expect(join('few', 'a', { joinTimeoutMs: 50 })).rejects.toMatchObject({ code: 'NOT_ENOUGH_MEMBERS' })
  const reason = new Error('enough')
  const stop = new AbortController()
  const joining = join('stopped', 'a', { signal: stop.signal })
  stop.abort(reason)
  await expect(joining).rejects.toBe(reason)
})

describe('a wrong option is named at once', () => {
  it.each<[string, object]>([
    ['size', { size: 0 }],
    ['size', { size: 2.5 }],
    ['name', { name: 'a b' }],
    ['timeoutMs', { timeoutMs: Number.POSITIVE_INFINITY }],
    ['joinTimeoutMs', { joinTimeoutMs: 0 }],
    ['peers', { peers: ['host1'] }],
    ['peers', { peers: 'host1:4001' }],
    ['name', { name: 1 }],
    ['timeoutMs', { timeoutMs: '500' }],
    ['signal', { signal: new AbortController() }],
    ['an option', { timeout: 500 }],
    ['listen', { listen: 4001 }],
    ['listen', { listen: 'nowhere' }],
    ['secret', { secret: 'password' }],
  ])('%s', async (field, options) => {
    await expect(join('options', 'a', options)).rejects.toMatchObject({
      code: 'BAD_OPTION',
      message: expect.stringMatching(new RegExp(`^${field}\\b`)),
    })
  })
})
