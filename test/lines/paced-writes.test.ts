/** A rate and a duration tell how much a load writes, and how much space that needs. */

import { describe, expect, it } from 'vitest'
import { parseCommandLine } from '../../src/cli/arguments/parse-arguments.ts'
import { checkedPlan } from '../../src/cli/commands/load/checked-plan.ts'
import type { LoadLine } from '../../src/cli/commands/load/line.ts'
import { announcementOf } from '../../src/cli/commands/load/sentences.ts'
import { chooseTargets, siteOf } from '../../src/cli/commands/load/site.ts'
import { stagesOfLine } from '../../src/cli/commands/load/translate.ts'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'

const TIMED = '--size 1m --io-rate 10 --duration 1000s'

async function announced(words: string): Promise<string> {
  const { options: line } = parseCommandLine(['load', ...words.split(' ')], {}) as { options: LoadLine }
  const { targets, agents } = await chooseTargets(line)
  const site = siteOf(line, targets, agents)
  const stages = stagesOfLine(line, site)
  return announcementOf(line, targets, site, stages, await checkedPlan(line, site, stages))
}

describe('a line says before its start', () => {
  it.each([
    [`/mnt/x get:70,put:30 --count 5 ${TIMED}`, 'Writing 5 files (5 MiB), and about 3,000 more (2.93 GiB), to /mnt/x/'],
    [`/mnt/x put ${TIMED} --agents 3 --warmup 1000s`, 'Writing about 60,000 files (58.6 GiB) to /mnt/x/'],
    [`/mnt/x /mnt/y put ${TIMED}`, 'about 10,000 files (9.77 GiB) to each of /mnt/x/'],
    ['s3://bucket put --size 1m --io-rate 1MiB/s,3MiB/s --duration 256s', 'about 1,024 objects (1 GiB)'],
    [`/mnt/x randwrite --block-size 64k ${TIMED}`, 'At its rate, the load writes about 625 MiB in place.'],
    [`/dev/none write --allow /dev/none ${TIMED}`, 'the load writes about 9.77 GiB in place.'],
    [`/mnt/x put:50,delete:50 ${TIMED}`, "The load's deletes keep up with its puts."],
    [`/mnt/x put:60,delete:40 ${TIMED}`, "The load's deletes leave about 1.95 GiB of the new ones."],
    ['/mnt/x put --duration 1h', 'Writing as many files as possible to'],
    ['/mnt/x put', ', which is removed afterwards.'],
    ['/mnt/x put --no-cleanup', ', which is kept.'],
    [`/mnt/x put --once --count 7 ${TIMED}`, 'Writing up to 7 files (7 MiB) to'],
  ])('%s: %s', async (words, text) => {
    expect(await announced(words)).toContain(text)
  })
})

it('puts into a prepared tree need no more space, and a plan says so', () => {
  const plan = parsePlan(
    `
target: file:///mnt/x/
stages:
  - { name: check, type: validation }
  - { name: fill, type: prepare, directory_structure: { width: 2, depth: 1, files_per_dir: 4 }, ensure_objects: [{ base_uri: tree/, count: 8, size: 1MiB }] }
  - { name: soak, type: execute, duration: 1024s, io_rate: { iops: 2 }, workload: [{ op: put, path: tree/, size: 1MiB }] }
`,
    'plan.yaml',
  )
  expect(describePlan(plan).effects).toContain('At its rate, the workload writes about 2.00 GiB in place.')
})
