/** Sets with equal names on two endpoints, if a marker fails or can't help. */

import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { describe, expect, it } from 'vitest'
import { Markers } from '../../../src/io/engine/same-storage/markers.ts'
import { findDoubleRemoval } from '../../../src/io/engine/same-storage/stage-proofs.ts'
import { SignedFiles } from '../../../src/io/engine/targets/signed-files.ts'
import { resolveContainment } from '../../../src/io/mod.ts'
import { afterStage as fold } from '../../../src/work/inventory/after.ts'
import type { Receipt } from '../../../src/work/inventory/effects.ts'
import { EMPTY_INVENTORY } from '../../../src/work/inventory/inventory.ts'
import { twinsAmong } from '../../../src/work/inventory/twins.ts'
import { effectsOf } from '../../../src/work/kinds/effects.ts'
import { hashHex } from '../../../src/work/random.ts'
import type { ObjectSet } from '../../../src/work/types.ts'
import { agentOf, context, objectSet, onCleanup, prepare } from '../../io/helpers.ts'
import { type Answer, sendError, startScript } from '../../io/stores/s3-servers.ts'

describe('reads of the earlier set', () => {
  const crew = { ...agentOf(['a', 'b'], 0), targets: ['file:///a/', 'file:///b/'] }
  const DONE = { isFinished: true }
  const LATER_SIZE = { kind: 'fixed', bytes: 77 } as const

  function rangesAfter(told: Record<string, Receipt>, count = 10, shards = 2) {
    const outcomeOf = (receipts: typeof told) => ({
      crew,
      receipts: new Map(Object.entries(receipts)),
      late: [],
      variant: 1,
    })
    const earlier = prepare([objectSet('file:///a/data/', { count, prefixShards: 2 })])
    const later = prepare([objectSet('file:///b/data/', { count, prefixShards: shards, size: LATER_SIZE })])

    const first = fold(EMPTY_INVENTORY, effectsOf(earlier), outcomeOf({ a: DONE, b: DONE }))
    return fold(first, effectsOf(later), outcomeOf(told)).ranges
  }

  it('accept only its own size if a marker has found separate storages', () => {
    expect(rangesAfter({ a: DONE })[0]?.otherSizes).toEqual([])
  })

  it.each<[string, Record<string, Receipt>]>([
    ['a marker has failed', { a: DONE, b: { ...DONE, forInventory: { hasUnknownTwins: true } } }],
    ['all agents were lost before their markers', {}],
  ])('accept the later size if %s', (_, told) => {
    expect(rangesAfter(told)[0]?.otherSizes).toEqual([LATER_SIZE])
  })

  it('accept the later size if the sets are too large to compare, and deletes ask for a marker', () => {
    const ranges = rangesAfter({ a: DONE, b: DONE }, 1e8, 4)

    expect(ranges[0]?.otherSizes).toEqual([LATER_SIZE])
    expect(twinsAmong(ranges, crew)).toHaveLength(2)
  })
})

describe('a load that deletes', () => {
  const crew = { ...agentOf(['a'], 0), targets: ['file:///a/', 'file:///b/', 'file:///c/'] }
  const SAME = [['file:///a/data/', 'file:///b/data/']]

  /** Each prepare's marker has found that A is B. `findSame` is the load's own marker. */
  async function refusalAfter(prepares: ObjectSet[][], findSame: () => Promise<string[][]>) {
    const receipts = new Map([['a', { isFinished: true, forInventory: { sameFolders: SAME } }]])
    const outcome = { crew, receipts, late: [], variant: 1 }
    const inventory = prepares.reduce((known, sets) => fold(known, effectsOf(prepare(sets)), outcome), EMPTY_INVENTORY)

    const uris = crew.targets.map((target) => `${target}data/**`)
    const work = { ops: [{ op: 'delete', weight: 1, uris, pattern: 'data/**' }] }
    return await findDoubleRemoval(work as never, { inventory, context: crew, markers: { findSame } } as never)
  }

  it('is refused if a prepare has proved one folder for large sets, although its own marker fails', async () => {
    const sets = [
      objectSet('file:///a/data/', { count: 1e8, prefixShards: 2 }),
      objectSet('file:///b/data/', { count: 1e8, prefixShards: 4 }),
    ]
    const refusal = await refusalAfter([sets], () => Promise.reject(new Error('down')))

    expect(refusal).toMatchObject({ code: 'SAME_OBJECTS', message: expect.stringContaining('are one folder') })
  })

  it('runs if two sets have become one, and a third is on a separate storage', async () => {
    const prepares = Object.entries({ a: 20, b: 10, c: 20 }).map(([name, count]) => [
      objectSet(`file:///${name}/data/`, { count }),
    ])

    expect(await refusalAfter(prepares, async () => SAME)).toBeNull()
  })
})

describe('a marker', () => {
  function findSame(root: string, names: string[], endpoint: string | null = null): Promise<string[][]> {
    const keepsAll = () => true
    const signed = new SignedFiles({ containment: resolveContainment([root], false), endpoint }, keepsAll, 'plan')
    onCleanup(() => signed.close())

    const bases = names.map((name) => `${root}${name}/`)
    return new Markers(signed).findSame(bases, undefined, context())
  }

  it('is also written to a storage that keeps everything, and skips a folder that is missing', async () => {
    const folder = mkdtempSync(`${tmpdir()}/twins-`)
    onCleanup(() => rmSync(folder, { recursive: true }))
    mkdirSync(`${folder}/a`)
    symlinkSync('a', `${folder}/b`)

    const root = `file://${folder}/`
    expect(await findSame(root, ['a', 'missing', 'b'])).toEqual([[`${root}a/`, `${root}b/`]])
  })

  /** As for credentials that may not list the bucket, a missing object gives 403. `refused`: requests that get it too. */
  async function onSeparateFolders(refused: RegExp | null): Promise<string[][]> {
    const written = new Set<string>()
    const answer: Answer = ({ method, url = '' }, response) => {
      if (refused?.test(`${method} ${url}`)) return sendError(response, 403, 'AccessDenied')
      if (method === 'PUT') written.add(url)
      if (!written.has(url)) return sendError(response, 403, 'AccessDenied')
      response.end(method === 'GET' ? `${context().run} ${hashHex('plan')}\nstamp` : '')
    }
    const { base, endpoint } = await startScript(answer, { seesLocks: true })
    return await findSame(base, ['a', 'b'], endpoint)
  }

  it('finds folders apart if each shows only its own', async () => {
    expect(await onSeparateFolders(null)).toEqual([])
  })

  it.each([
    ['GET', 'a'],
    ['GET', 'b'],
    ['PUT', 'a'],
    ['PUT', 'b'],
  ])('proves nothing if its %s in %s is refused', async (method, name) => {
    await expect(onSeparateFolders(new RegExp(`${method} .*/${name}/`))).rejects.toThrow(`/${name}/.paceline-in-use-`)
  })
})
