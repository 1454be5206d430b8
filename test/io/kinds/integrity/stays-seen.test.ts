/** What a run has seen reaches `verify`, although all objects are right by then. */

import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { integrityOf } from '../../../../src/criteria/kinds/integrity/findings.ts'
import { LaneTimes } from '../../../../src/io/kinds/integrity/lane-times.ts'
import { contentsOf } from '../../../../src/io/kinds/integrity/sectors.ts'
import { verifyLedgers } from '../../../../src/io/mod.ts'
import { HeardLog, readHeard } from '../../../../src/results/folder/heard-log.ts'
import type { AuditNote } from '../../../../src/work/kinds/integrity/audit-topic.ts'
import { auditTopic } from '../../../../src/work/kinds/integrity/audit-topic.ts'
import type { Ledger } from '../../../../src/work/kinds/integrity/data.ts'
import { folderOf } from '../../../../src/work/kinds/integrity/folder.ts'
import { LaneRecord } from '../../../../src/work/kinds/integrity/ledger.ts'
import { tempFolder } from '../../helpers.ts'
import { ledgerOf } from './sample-ledger.ts'
import { play, type Scenario, SETTLE_MS } from './world.ts'

const name = 'a.0.0.0.dat'
const { run } = ledgerOf('a', 1)

/** Writer a has one object, which is right. */
async function verified(seen: Partial<Ledger>, audits: readonly AuditNote[], isCopy = false, journal: Ledger[] = []) {
  const dir = tempFolder()
  mkdirSync(path.join(dir, folderOf(run)))
  writeFileSync(path.join(dir, folderOf(run), name), contentsOf({ run, name }, 1, 512))
  const record = LaneRecord.empty('a', 0, 1)
  record.acknowledge(1)
  const ledger = { ...ledgerOf('a', 1), isFinal: true, acknowledged: 1, lanes: [record.snapshot(1, 0)], ...seen }
  const { audited } = await verifyLedgers([ledger], {
    ...{ bases: [`file://${dir}/`], audits, isCopy, journal, mayBeCleaned: false, endpoint: null },
    ...{ patienceMs: 30_000, settleMs: 0, opTimeoutMs: 30_000, signal: new AbortController().signal },
  })
  return integrityOf(audited)
}

it('an auditor tells of a corrupt object at once, and corrects that if another agent reads it right', async () => {
  const fault: Scenario['fault'] = (one) => {
    if (!one.isAudit || one.agent !== 'b') return undefined
    return one.name === 'a.2.0.0.dat' ? 'flips' : one.name === 'a.0.0.0.dat' ? 'missing' : undefined
  }
  const { notes } = await play({ seed: 1, isAtomic: true, fault })
  expect(notes.map(({ note }) => note.wrong.map(({ name, kind }) => `${name} ${kind}`))).toEqual([
    ['a.2.0.0.dat corrupt'],
    ['a.2.0.0.dat diverged', 'a.0.0.0.dat diverged'],
  ])
  expect((notes[1]?.at ?? 0) - (notes[0]?.at ?? 0)).toBeGreaterThan(SETTLE_MS / 2)
})

it.each([
  [1008, undefined],
  [3000, true],
  [null, true],
])('an audit up to 1000 ms lacks writes that another agent has heard until %s: %s', (heardUntil, isBehind) => {
  const heard = { writer: 'a', acknowledged: 10, unknown: 0, objects: 1, heardUntil: 1000, stale: 0, staleMsMax: 0 }
  const audited = { ...heard, found: { lost: 0, corrupt: 0, unchecked: 0, reason: '', examples: [] } }
  const { unfinished } = integrityOf([{ ...heard, acknowledged: 12, heardUntil }, audited])
  expect(unfinished.map((one) => one.isBehind)).toEqual([isBehind])
})

it('an auditor of an honest store tells nothing', async () => {
  expect((await play({ seed: 1, isAtomic: true, isUnreliable: true })).notes).toEqual([])
})

it("verify reports what the run's audit has found, but not for a copy or another run", async () => {
  const note: AuditNote = { run, agent: 'b', serial: 1, wrong: [{ run, name, kind: 'corrupt' }], examples: [] }
  const dir = tempFolder()
  const log = new HeardLog(dir)
  log.addPost({ topic: auditTopic.name, message: note })
  await log.save()
  const audits = (await readHeard(dir)).statesOf(auditTopic)
  expect(await verified({}, audits)).toMatchObject({ corrupt: 1, examples: [{ kind: 'corrupt', writer: 'a' }] })
  expect(await verified({}, audits, true)).toMatchObject({ corrupt: 0 })
  const other: AuditNote = { ...note, wrong: [{ run: 'f'.repeat(12), name, kind: 'lost' }] }
  expect(await verified({}, [other])).toMatchObject({ lost: 0, corrupt: 0 })
})

it('verify counts each corrupt object of the load once, also if no ledger names it', async () => {
  expect(await verified({ damaged: [name, 'a.0.9.0.dat', 'b.0.0.0.dat'] }, [])).toMatchObject({
    ...{ corrupt: 3, unchecked: 0 },
    unfinished: [{ writer: 'b', until: null }],
  })
})

it('verify knows from the marks or the journal when the first lost write was acknowledged', async () => {
  // Version n is acknowledged at second n, and the storage has only version 1.
  const after = (steps: number): Ledger => {
    const lanes = [{ slots: 1, steps, replaced: [], aside: [], retired: [], ages: [] }]
    return { ...ledgerOf('a', steps), since: 5, at: 1000 * steps, acknowledged: steps, lanes }
  }
  const times = new LaneTimes(1)
  for (let steps = 1; steps <= 9; steps++) times.note(steps, 1000 * steps)
  const found = [
    await verified({ ...after(9), marks: [times.marks(9000, 100)] }, []),
    await verified(after(9), [], false, [
      after(2),
      { ...after(1), at: 1901 },
      after(1),
      { ...after(1), writer: 'b', at: 1999 },
    ]),
    await verified(after(9), []),
  ]
  expect(found.map(({ lostWrites, lostFrom }) => [lostWrites, Date.parse(lostFrom ?? '')])).toEqual([
    [8, 1000],
    [8, 1900],
    [8, 5],
  ])
})

it('the marks of an hour fit their limit, and place each step within 4 % of its age', () => {
  const times = new LaneTimes(1)
  for (let steps = 1; steps <= 18_000; steps++) times.note(steps, 200 * steps)
  const marks = times.marks(3600_000, 256)
  expect(marks.length).toBeLessThanOrEqual(256)
  for (const [at, [steps, age]] of marks.entries()) {
    expect(age).toBe(3600_000 - 200 * steps)
    expect(age).toBeLessThanOrEqual(1.04 * ((marks[at + 1]?.[1] ?? 0) + 201))
  }
})

it('a snapshot of a lane shows every change since the last one', () => {
  const record = LaneRecord.empty('a', 0, 1)
  const changes = [
    () => record.acknowledge(1),
    () => record.setAside(2),
    () => record.acknowledge(3),
    () => record.retire(),
  ]
  const lengths = changes.map((change) => {
    change()
    const { aside, replaced, retired } = record.snapshot(4, 0)
    return `${aside.length}${replaced.length}${retired.length}`
  })
  expect(lengths).toEqual(['000', '100', '000', '011'])
})
