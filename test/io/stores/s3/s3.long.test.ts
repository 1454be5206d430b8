import { GetObjectCommand, HeadObjectCommand, PutObjectCommand } from '@aws-sdk/client-s3'
import { describe, expect, it } from 'vitest'
import { ContentPool, contentKey } from '../../../../src/io/contents/content.ts'
import { resolveContainment } from '../../../../src/io/mod.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import {
  agentOf,
  cleanup,
  context,
  countOf,
  dataIn,
  isData,
  objectSet,
  op,
  operations,
  prepare,
  RANDOM,
  runStage,
  startEngine,
  tempFolder,
  tree,
  validation,
} from '../../helpers.ts'
import { engineOfEachTest, keysBelow, type Place, sdk, startScript, startStorage } from '../s3-servers.ts'

/** The content of an object, which is the same on every agent. */
function contentOf(dir: string, name: string, size: number): Buffer {
  const content = new ContentPool(RANDOM).open(contentKey(dir, name))
  const chunk = 1024 * 1024
  const parts: Buffer[] = []
  for (let at = 0; at < size; at += chunk) parts.push(Buffer.from(content.slice(at, Math.min(chunk, size - at))))
  return Buffer.concat(parts)
}

async function download(place: Place, name: string): Promise<Buffer> {
  const Key = `${place.base}${name}`.slice(`s3://${place.bucket}/`.length)
  const { Body } = await sdk(place).send(new GetObjectCommand({ Bucket: place.bucket, Key }))
  return Buffer.from((await Body?.transformToByteArray()) ?? [])
}

const engine = engineOfEachTest()
const dataBelow = async (place: Place): Promise<string[]> => (await keysBelow(place)).filter(isData)

describe('objects on S3', () => {
  it('are created once, found again, read, written, listed and deleted', async () => {
    const place = await startStorage()
    const { base } = place
    const set = objectSet(base, { count: 30, size: { kind: 'fixed', bytes: 5000 } })
    const checked = await runStage(engine, validation(base, true))
    expect(checked).toMatchObject({ status: 'ok', reason: '' })
    expect(await dataBelow(place)).toEqual([])
    const made = await runStage(engine, prepare([set]))
    expect(made).toMatchObject({ status: 'ok', objects: { created: 30, existed: 0 }, repeated: 0 })
    const again = await runStage(engine, prepare([set]))
    expect(again.objects).toMatchObject({ created: 0, existed: 30 })
    const ops = [
      op('get', `${base}*`),
      op('get', `${base}prepared-*`, { rangeBytes: 1000 }),
      op('put', base, { size: { kind: 'uniform', min: 0, max: 9000 } }),
      op('stat', `${base}prepared-*`),
      op('list', base),
    ]
    const ran = await runStage(engine, operations(ops, 200, { prepared: [set], verify: true, concurrency: 8 }))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
    for (const { op } of ops) expect(countOf(ran, op).count, op).toBeGreaterThan(0)
    expect(ran.stats.every(({ totalNs, count }) => totalNs > count * 1000)).toBe(true)
    const written = (await dataBelow(place)).filter((name) => name.startsWith('obj_'))
    expect(written).toHaveLength(countOf(ran, 'put').count)
    const cleaned = await runStage(engine, cleanup([set], { putUris: [base], concurrency: 5 }))
    expect(cleaned).toMatchObject({ status: 'ok', objects: { deleted: 30 + written.length } })
    expect(await dataBelow(place)).toEqual([])
  })

  it('can be used together with files in one stage', async () => {
    const [place, folder] = [await startStorage(), tempFolder()]
    const both = startEngine(resolveContainment([`s3://${place.bucket}/`, `file://${folder}`], false))
    const sets = [place.base, `file://${folder}/data/`].map((base) => objectSet(base, { count: 20 }))
    const made = await runStage(both, prepare(sets, { concurrency: 4 }))
    expect(made).toMatchObject({ status: 'ok', objects: { created: 40 } })
    const again = await runStage(both, prepare(sets, { concurrency: 4 }))
    expect(again.objects).toMatchObject({ created: 0, existed: 40 })
    const ops = sets.flatMap(({ baseUris: [base = ''] }) => [op('get', `${base}*`), op('put', base)])
    const ran = await runStage(both, operations(ops, 100, { prepared: sets, verify: true, concurrency: 4 }))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
    expect(countOf(ran, 'get').count + countOf(ran, 'put').count).toBe(100)
    const putUris = sets.flatMap(({ baseUris }) => baseUris)
    const cleaned = await runStage(both, cleanup(sets, { putUris, concurrency: 4 }))
    expect(cleaned).toMatchObject({ status: 'ok', errorSamples: [], objects: { missing: 0 } })
    expect([await dataBelow(place), dataIn(`${folder}/data`)]).toEqual([[], []])
  })

  it('are looked for before a prepare starts to measure', async () => {
    const script = await startScript(({ method }, response) => {
      setTimeout(() => response.writeHead(method === 'HEAD' ? 404 : 200).end(), 20)
    })
    const made = await runStage(engine, prepare([objectSet(script.base, { count: 60 })], { concurrency: 4 }))
    const requests = (wanted: string): number => script.requests.filter(({ method }) => method === wanted).length
    expect([requests('HEAD'), requests('PUT')]).toEqual([60, 60])
    expect(made).toMatchObject({ status: 'ok', objects: { created: 60 }, warmup: { ops: 60 } })
    expect(countOf(made, 'put').count).toBe(60)
    // Checks take as long as puts here. If they counted, lanes would spend only half of the measured time on puts.
    expect(made.measuring.busyShare).toBeGreaterThan(0.75)
  })

  it('are shared evenly among the lanes of a prepare, so that none of them ends long before the others', async () => {
    const lanes = 4
    const held: (() => void)[] = []
    // All lanes get their answers at the same time. If one had more to do than the others, it would wait forever.
    const script = await startScript(({ method }, response) => {
      if (method === 'GET') return void response.end('<ListBucketResult/>')
      held.push(() => response.end())
      if (held.length === lanes) for (const answer of held.splice(0)) answer()
    })
    const made = await runStage(engine, prepare([objectSet(script.base, { count: 88 })], { concurrency: lanes }))
    expect(made).toMatchObject({ status: 'ok', objects: { created: 88 } })
    expect(made.measuring).toMatchObject({ laneOpsMin: 22, laneOpsMax: 22 })
  })

  it('are each created and deleted once by the threads that the work asks for', async () => {
    const place = await startStorage()
    const [set, own] = [objectSet(place.base, { count: 40 }), { concurrency: 7, threads: 3 }]
    const puts = operations([op('put', place.base)], 20, own)
    const results = []
    for (const work of [prepare([set], own), puts, cleanup([set], { ...own, putUris: [place.base] })]) {
      results.push(await runStage(engine, work))
    }
    expect(results.map(({ measuring }) => measuring.requestThreads)).toEqual([3, 3, 3])
    expect(results.map((result) => countOf(result, 'put').count)).toEqual([40, 20, 0])
    expect([results[2]?.objects.deleted, await dataBelow(place)]).toEqual([60, []])
  })

  it.each([8, 80])('keep their own contents while %i of them are written at the same time', async (concurrency) => {
    const { base } = await startStorage()
    const set = objectSet(base, { count: 100, size: { kind: 'fixed', bytes: 300_001 } })
    expect(await runStage(engine, prepare([set], { concurrency }))).toMatchObject({ objects: { created: 100 } })
    const get = op('get', `${base}prepared-*`)
    const ran = await runStage(engine, operations([get], 300, { prepared: [set], verify: true, concurrency }))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
    expect(countOf(ran, 'get')).toEqual({ count: 300, bytes: 300 * 300_001, errors: 0 })
    expect((await runStage(engine, cleanup([set], { concurrency }))).objects.deleted).toBe(100)
  })

  it('look the same to another client, whether sent in one request or in parts', async () => {
    const place = await startStorage()
    const { base } = place
    const small = objectSet(base, { count: 2, size: { kind: 'fixed', bytes: 70_001 } })
    const large = objectSet(`${base}large/`, { count: 1, size: { kind: 'fixed', bytes: 3_000_001 } })
    expect(await runStage(engine, prepare([small, large]))).toMatchObject({ status: 'ok', objects: { created: 3 } })
    const name = 'prepared-00000001.dat'
    expect((await download(place, name)).equals(contentOf(base, name, 70_001))).toBe(true)
    const first = 'prepared-00000000.dat'
    expect((await download(place, `large/${first}`)).equals(contentOf(`${base}large/`, first, 3_000_001))).toBe(true)
    const parts = op('put', `${base}up-`, { size: { kind: 'fixed', bytes: 11_000_001 }, partBytes: 5 << 20 })
    const ran = await runStage(engine, operations([parts], 1))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
    expect(countOf(ran, 'put')).toEqual({ count: 1, bytes: 11_000_001, errors: 0 })
    const uploaded = (await dataBelow(place)).find((key) => key.startsWith('up-')) ?? ''
    expect((await download(place, uploaded)).equals(contentOf(base, uploaded, 11_000_001))).toBe(true)
    const Key = `${base}${uploaded}`.slice(`s3://${place.bucket}/`.length)
    const { ETag } = await sdk(place).send(new HeadObjectCommand({ Bucket: place.bucket, Key }))
    expect(ETag).toMatch(/-3"$/)
    await runStage(engine, cleanup([small, large], { putUris: [`${base}up-`] }))
    expect(await dataBelow(place)).toEqual([])
  })

  it('created by other clients are listed and read, whatever their names', async () => {
    const place = await startStorage()
    const client = sdk(place)
    const prefix = place.base.slice(`s3://${place.bucket}/`.length)
    const odd = ['a b+c%20.bin', 'ä/ö&<>"\'.bin', "x!*'().bin"]
    for (const name of odd) {
      await client.send(new PutObjectCommand({ Bucket: place.bucket, Key: prefix + name, Body: 'twelve bytes' }))
    }
    const read = await runStage(engine, operations([op('get', `${place.base}**/*.bin`)], 20))
    expect(read).toMatchObject({ status: 'ok', errorSamples: [] })
    const { count, bytes } = countOf(read, 'get')
    expect(count).toBe(20)
    expect(bytes).toBe(12 * count)
    const all = await runStage(engine, operations([op('delete', `${place.base}**`)], 20))
    expect(all.objects.deleted).toBe(odd.length)
    expect(await dataBelow(place)).toEqual([])
  })

  it('are listed page by page', async () => {
    const place = await startStorage()
    const set = objectSet(place.base, { count: 1010, size: { kind: 'fixed', bytes: 1 } })
    const quick = { concurrency: 16, forceOverwrite: true }
    expect(await runStage(engine, prepare([set], quick))).toMatchObject({ status: 'ok', objects: { created: 1010 } })
    const all = await runStage(engine, operations([op('delete', `${place.base}*`)], 2000, { concurrency: 16 }))
    expect(all.objects.deleted).toBe(1010)
    expect(await dataBelow(place)).toEqual([])
  })

  it('of a tree, of several agents, or none at all work as on files', async () => {
    const place = await startStorage()
    const { base } = place
    const agents = ['a', 'b']
    const spec = tree(base)
    const results: StageResult[] = []
    for (const i of agents.keys())
      results.push(await runStage(engine, prepare([], { trees: [spec] }), agentOf(agents, i)))
    expect(results.map(({ objects }) => objects.created)).toEqual([6, 6])
    expect(await dataBelow(place)).toContain('d1_w1.dir/d2_w1.dir/file_00000000.dat')
    const empty = await runStage(engine, operations([op('get', `${base}nothing-*`)], 1))
    expect(empty).toMatchObject({ status: 'failed', code: 'NO_OBJECTS' })
    await runStage(engine, cleanup([], { trees: [spec] }), context())
    expect(await dataBelow(place)).toEqual([])
  })

  it('are verified: a get with different content fails', async () => {
    const place = await startStorage()
    const { base } = place
    const set = objectSet(base, { count: 2, size: { kind: 'fixed', bytes: 2_100_000 } })
    await runStage(engine, prepare([set]))
    const name = 'prepared-00000000.dat'
    const wrong = contentOf(base, name, 2_100_000)
    wrong.writeUInt8((wrong[2_000_000] ?? 0) ^ 1, 2_000_000)
    const Key = `${base}${name}`.slice(`s3://${place.bucket}/`.length)
    await sdk(place).send(new PutObjectCommand({ Bucket: place.bucket, Key, Body: wrong }))
    const ran = await runStage(engine, operations([op('get', `${base}*`)], 30, { prepared: [set], verify: true }))
    expect(countOf(ran, 'get').count).toBeGreaterThan(0)
    expect(countOf(ran, 'get').errors).toBeGreaterThan(0)
    expect(ran.errorSamples[0]?.message).toContain('byte 2000000 is not what was written')
    await runStage(engine, cleanup([set]))
  })

  it('that two hosts show are deleted once', async () => {
    const place = await startStorage()
    const { base, endpoint } = place
    const named = base.replace('s3://', `s3://${new URL(endpoint).host}/`)
    const both = startEngine(resolveContainment([base, named], false))
    const work = operations([op('put', base, { uris: [`${base}x-`, `${named}x-`] })], 60, { concurrency: 16 })
    expect(countOf(await runStage(both, work), 'put')).toMatchObject({ count: 60, errors: 0 })
    expect(await dataBelow(place)).toHaveLength(60)
    const cleaned = await runStage(both, cleanup([], { putUris: [`${base}x-`, `${named}x-`], concurrency: 16 }))
    expect(cleaned).toMatchObject({ status: 'ok', objects: { deleted: 60 } })
    expect(await dataBelow(place)).toEqual([])
  })
})
