/** The rules for groups notice what they are meant to notice. */

import { expect, it } from 'vitest'
import { checkMeetings, type Logged } from './rules.ts'

function held(number: number, members: readonly string[], left: readonly string[] = []): Logged[] {
  const brought = members.map((life) => ({ life, token: `${life}${number}`, line: number === 1 ? null : 'g' }))
  const lost = left.map((name) => ({ name, reason: 'left' as const }))
  const meeting = { line: 'g', number, brought, members, leader: members[0] ?? '', joined: [], lost }
  return members.map((life) => ({ type: 'meeting', life, meeting }))
}

const first = held(1, ['a', 'b', 'c', 'd', 'e'])

it('a majority may continue, and leavers do not count', () => {
  expect(checkMeetings([...first, ...held(2, ['a', 'b', 'c']), ...held(3, ['a'], ['b', 'c'])])).toEqual([])
})

it('two halves must not both meet', () => {
  const logs = [...first, ...held(2, ['c', 'd', 'e']), ...held(2, ['a', 'b'])]
  expect(checkMeetings(logs)).toContain('two different meetings 2')
})

it('a minority must not meet', () => {
  expect(checkMeetings([...first, ...held(2, ['a', 'b'])])).toEqual(['meeting 2 has 2 of 5 members of the last one'])
})

it('a member must not skip a meeting', () => {
  expect(checkMeetings([...first, ...held(3, ['a'])])).toEqual(['a member held meeting 3 after meeting 1'])
})
