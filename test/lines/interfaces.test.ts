/** `paceline load --interfaces`. test/hosts has its effect, because the sites of generated lines only have loopback. */

import { expect, it } from 'vitest'
import { planOf, workingLine } from './translate.ts'

it('gives the interfaces to the data and to each phase, and not to the cleanup', async () => {
  const { stages } = await planOf('s3://bucket get put --interfaces eth0,eth1')
  const spread = stages.map((stage) => stage.workFor('agent-1')).filter((work) => 'interfaces' in work)

  expect(spread.map(({ type }) => type)).toEqual(['prepare', 'execute', 'execute'])
  for (const work of spread) expect(work).toMatchObject({ interfaces: ['eth0', 'eth1'] })
})

it('offers a line on a folder without them', async () => {
  await expect(planOf('/mnt/a get --interfaces eth0')).rejects.toThrow('--interfaces needs object storage')
  expect(await workingLine('/mnt/a get --interfaces eth0')).toBe('/mnt/a get')
})
