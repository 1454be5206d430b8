import { expect, it } from 'vitest'
import { Endpoints } from '../../../../src/io/kinds/integrity/endpoints.ts'

it('tells an endpoint that never answered from one that only answered reads, and from one that got no write', () => {
  const endpoints = new Endpoints(['works', 'dead', 'replica', 'unasked'], 0)
  for (const folder of ['replica', 'unasked']) endpoints.noteAnswer(folder)
  for (const folder of ['dead', 'replica']) endpoints.noteWrite(folder, false, 0)
  expect(endpoints.readOnly()).toEqual([])
  endpoints.noteWrite('works', true, 0)
  expect([endpoints.dead(), endpoints.readOnly()]).toEqual([[1], [2]])
})
