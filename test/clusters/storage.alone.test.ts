/** Paceline on five real storage systems, one at a time. docs/guide/acceptance.md has their known answers. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { PromiseName } from '../../src/work/kinds/consistency/data.ts'
import { noLab, UP_MS } from './lab.ts'
import { answersOf, type Ran, StorageLab } from './storage-lab.ts'

interface Storage {
  readonly name: string
  /** A bucket, or two mounts. */
  readonly targets: readonly [string, ...string[]]
  /** Its listings may keep deleted objects, with an empty ETag. So the test also looks into the folder that its script names. */
  readonly listsDeleted?: true
  readonly broken: readonly PromiseName[]
  /** A real fault that most runs miss. */
  readonly rarelyBroken?: PromiseName
  readonly notOffered?: readonly PromiseName[]
}

const BUCKET = ['s3://bench/'] as const
const MOUNTS = ['/mnt/1/', '/mnt/2/'] as const

const STORAGES: readonly Storage[] = [
  { name: 'garage', targets: BUCKET, broken: ['exclusive_create', 'compare_and_swap', 'upload_in_parts'] },
  {
    name: 'rclone',
    targets: BUCKET,
    listsDeleted: true,
    rarelyBroken: 'delete_stays',
    broken: ['exclusive_create', 'compare_and_swap', 'upload_in_parts', 'atomic_replace'],
  },
  { name: 'swift', targets: BUCKET, broken: ['upload_in_parts'], notOffered: ['exclusive_create', 'compare_and_swap'] },
  { name: 'cephfs', targets: MOUNTS, broken: ['append'] },
  {
    name: 'sshfs',
    targets: MOUNTS,
    broken: ['flock', 'range_lock', 'read_after_write', 'list_after_write'],
    rarelyBroken: 'atomic_replace',
  },
]

/** Client and server share the CPUs, so the verdict may be doubtful. But all work must be done, without an error. */
function expectNoFailure({ code, output, summary }: Ran): void {
  expect(code, output).toBe(0)

  const checks = summary.checks.filter(({ name }) => name === 'complete' || name === 'no_errors')
  expect(new Set(checks.map(({ name, result }) => `${name} ${result}`)), output).toEqual(
    new Set(['complete held', 'no_errors held']),
  )
}

describe.skipIf(noLab !== null).each(STORAGES)('$name', { timeout: 300_000 }, (storage) => {
  const { name, targets, listsDeleted, broken, rarelyBroken, notOffered = [] } = storage
  const isBucket = targets === BUCKET
  let lab: StorageLab

  /** Looks without Paceline. */
  async function expectEmpty(): Promise<void> {
    if (listsDeleted) {
      expect(await lab.do('s3', 'bench')).not.toMatch(/<ETag>[^<]/)
      expect(await lab.do('run', 'sh', '-c', 'find "$BUCKET_FOLDER" -type f')).toBe('')
    } else if (isBucket) {
      expect(await lab.do('s3', 'bench')).not.toContain('<Key>')
    } else {
      expect(await lab.do('run', 'find', targets[0], '-type', 'f')).toBe('')
    }
  }

  beforeAll(async () => {
    lab = new StorageLab('storage.sh', name)
    await lab.up()
  }, UP_MS)
  afterAll(async () => await lab?.down())

  it('runs a profile, and leaves nothing behind', async () => {
    expectNoFailure(await lab.run('profile', targets[0], '--time', '10s', '--size', '64MiB'))
    await expectEmpty()
  })

  // A file system has no uploads, and gets each file in several writes.
  it('stores objects of three parts, reads them back intact, and deletes them', async () => {
    // An upload that a crashed run has left.
    if (isBucket) await lab.do('s3', 'bench/parts/data/prepared-00000000.dat?uploads=', '-X', 'POST')

    const ran = await lab.runPlan(`
target: ${targets[0]}parts/
part_size: 5MiB
concurrency: 1
verify: true
prepare:
  ensure_objects: [{ base_uri: data/, count: 2, size: 11MiB }]
stages:
  - { type: prepare }
  - { type: hybrid, max_duration: 60s, expected_tasks: 2, workload: [{ op: get, path: "data/*" }] }
  - { type: cleanup }
`)
    expectNoFailure(ran)
    expect(ran.output).toContain('Verified 2 reads (22 MiB)')

    await expectEmpty()
    if (isBucket) expect(await lab.do('s3', 'bench?uploads=')).not.toContain('<Key>')
  })

  it('check finds the known answers', async () => {
    const ran = await lab.run('check', ...targets, '--agents', '2')
    const promisesWith = (code: string): Set<string> => {
      const checks = ran.summary.checks.filter(({ causes }) => causes.some((cause) => cause.code === code))
      return new Set(checks.map((check) => check.name))
    }

    const found = promisesWith('PROMISE_BROKEN')
    if (rarelyBroken !== undefined) found.delete(rarelyBroken)

    expect(found, ran.output).toEqual(new Set(broken))
    expect(promisesWith('PROMISE_UNCHECKED'), ran.output).toEqual(new Set(notOffered))
    // This one needs only 20 rounds. Whether the others get up to 100 in a minute depends on the machine.
    expect(answersOf(ran, 'delete_stays'), ran.output).toEqual(['held PROMISE_HELD'])
    expect(ran.code, ran.output).toBe(7)
    await expectEmpty()
  })
})
