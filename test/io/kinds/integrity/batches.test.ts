import { expect, it } from 'vitest'
import type { Access } from '../../../../src/io/kinds/integrity/access.ts'
import { Audit } from '../../../../src/io/kinds/integrity/audit.ts'
import { contentsOf } from '../../../../src/io/kinds/integrity/sectors.ts'
import { now, sleep } from '../../../../src/io/system/clock.ts'
import { runIn } from '../../../../src/work/kinds/integrity/folder.ts'
import { ledgerTopic } from '../../../../src/work/kinds/integrity/topic.ts'
import { ledgerOf } from './sample-ledger.ts'

it('the last audit finds a loss in each batch of thinned ledgers, and forgets the right objects', async () => {
  const lanes = [{ slots: 5000, steps: 5000, replaced: [], aside: [], retired: [], ages: [1, 0] }]
  const earlier = ['1', '2', '3'].flatMap(
    (run) =>
      ledgerTopic.state?.thinned?.({ ...ledgerOf('a', 1, run.repeat(12)), size: 512, lanes, marks: [[[1, 1]]] }) ?? [],
  )
  expect(JSON.stringify(earlier)).not.toMatch(/marks|"ages":\[\d/)
  const read: Access['read'] = async (folder, { name }) =>
    name === 'a.0.4321.0.dat' ? null : contentsOf({ run: runIn(folder), name }, 1, 512)
  const audit = new Audit({
    ...{
      ledgers: [],
      earlier,
      readers: [],
      bases: ['sim://'],
      patienceMs: 60_000,
      settleMs: 1,
      excuse: () => 'unshared',
    },
    place: { isAtomic: true, lanes: [{ read } as Access] },
    ...{ clock: { now, sleep }, signal: new AbortController().signal },
    measure: (_op, _name, perform) => perform(),
  })
  await audit.run()
  expect(audit.results().map(({ audited }) => audited)).toMatchObject(
    Array(3).fill({ objects: 5000, found: { lost: 1, unchecked: 0 } }),
  )
  expect(earlier.map((ledger) => audit.right(ledger))).toEqual([[0], [0], [0]])
})
