import { expect, it, vi } from 'vitest'
import { unsureObjects } from '../../../../src/io/kinds/cleanup/unsure-objects.ts'
import { IoError } from '../../../../src/shared/io-errors.ts'
import { collectionOf } from '../../../../src/work/objects/collections.ts'
import { sectionsOf } from '../../../../src/work/objects/sections.ts'
import { allBelow } from '../../../../src/work/objects/selection.ts'
import { objectSet } from '../../helpers.ts'

/** The names to delete if the listing fails with this code. */
async function namesAfter(code: 'FORBIDDEN' | 'TIMED_OUT', warn = vi.fn()) {
  const base = 's3://bucket/data/'
  const collection = collectionOf(objectSet(base, { count: 5 }))
  const entries = () => {
    throw new IoError(code, 'no listing')
  }

  const from = { collection, stores: [{ base, entries }] }
  const leftovers = { unsure: allBelow(3), tried: allBelow(0) }
  const batches = unsureObjects(
    { warn } as never,
    from as never,
    0,
    sectionsOf(collection)[0] as never,
    leftovers as never,
  )
  const names: string[] = []
  for await (const batch of batches) names.push(...batch)
  return names
}

it('deletes all unsure objects only if it may not list them, because each delete counts', async () => {
  expect(await namesAfter('FORBIDDEN')).toHaveLength(3)
  await expect(namesAfter('TIMED_OUT')).rejects.toMatchObject({ code: 'TIMED_OUT' })
})

it('says that the count may be too high without a listing', async () => {
  const warn = vi.fn()
  await namesAfter('FORBIDDEN', warn)
  expect(warn).toHaveBeenCalledWith({ code: 'DELETES_UNSURE', values: {} })
})
