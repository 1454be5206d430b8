import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { permitOf, removeObjects } from '../../../../src/io/engine/targets/permit.ts'
import { removeFolders } from '../../../../src/io/kinds/consistency/stage-folder.ts'
import { FileRemoval } from '../../../../src/io/kinds/fio/removal.ts'
import { openPlace } from '../../../../src/io/kinds/integrity/access.ts'
import type { HttpStore } from '../../../../src/io/stores/http/store.ts'
import { sleep } from '../../../../src/io/system/clock.ts'
import { resolveContainment } from '../../../../src/io/system/containment.ts'
import { Lease } from '../../../../src/io/system/lease.ts'
import { patienceOf } from '../../../../src/work/progress.ts'

it('removes no file without a lease, and does not take that wait for silence', async () => {
  const top = mkdtempSync(path.join(tmpdir(), 'paceline-permit-'))
  onTestFinished(() => rmSync(top, { recursive: true }))
  const files = ['fio', 'integrity', 'consistency'].map((kind) => path.join(top, kind, 'file'))
  for (const file of files) {
    mkdirSync(path.dirname(file))
    writeFileSync(file, '')
  }

  const lease = new Lease()
  const { signal } = new AbortController()
  const runtime = {
    containment: resolveContainment([top], true),
    endpoint: null,
    openUploads: new Int32Array(1),
    lease,
  }
  const bases = [`file://${top}/`]
  const place = await openPlace({ ...runtime, bases, lanes: 1, size: 1, syncs: false, timeoutMs: 1000, store: {} })
  onTestFinished(place.close)
  const fio = new FileRemoval(runtime, { ...patienceOf({}), longCallMs: 1000, signal })
  expect(await fio.remove(files, [], { newestAt: -1, lives: [] })).toContain('is newer than the run')

  lease.renew(0)
  const removals = Promise.all([
    fio.watched([top], async () => ({ failure: await fio.remove(files.slice(0, 1), []) })),
    removeFolders([{ bases, folder: 'consistency/', opTimeoutMs: 1000 }], runtime, signal),
    place.lanes[0]?.remove(`${bases[0]}integrity/`, ['file'], permitOf(lease, signal)),
  ])
  await sleep(3000)
  expect(files.filter(existsSync)).toEqual(files)

  lease.renew(Number.POSITIVE_INFINITY)
  expect(await removals).toEqual([{ deleted: 1 }, { deleted: 1 }, undefined])
  expect(files.filter(existsSync)).toEqual([])
})

it('sends no further batch after the lease has lapsed, and ends with its stage', async () => {
  const lease = new Lease()
  const sent: string[] = []
  const removeMany = async (names: readonly string[]): Promise<Map<string, unknown>> => {
    sent.push(...names)
    lease.renew(0)
    return new Map()
  }
  const store = { layout: { batchMax: 2 }, removeMany } as unknown as HttpStore

  const removal = removeObjects(store, ['a', 'b', 'c'], permitOf(lease, AbortSignal.timeout(100)))
  await expect(removal).rejects.toMatchObject({ code: 'CANCELLED' })
  expect(sent).toEqual(['a', 'b'])
})
