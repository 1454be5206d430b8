/** A lane checks what it reads in memory that it reuses. All that isn't right must reach the judge as the storage returned it. */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { type Access, openPlace } from '../../../../src/io/kinds/integrity/access.ts'
import { contentsOf } from '../../../../src/io/kinds/integrity/sectors.ts'
import { resolveContainment } from '../../../../src/io/system/containment.ts'
import { failure } from '../../../bucket/answers.ts'
import { Bucket } from '../../../bucket/bucket.ts'
import { tempFolder } from '../../helpers.ts'

/** Serves the files of a folder as a bucket, and returns its endpoint. Without the folder, the bucket is missing. */
async function serveBucket(dir: string): Promise<string> {
  const bucket = await Bucket.start()
  bucket.faultOf = ({ op, key, body }) => {
    const file = path.join(dir, path.basename(key))
    if (!existsSync(dir)) return failure(404, 'NoSuchBucket')
    if (op === 'put') writeFileSync(file, body)
    else if (key !== '' && existsSync(file)) bucket.store(key, readFileSync(file))
    else bucket.lose(key)
    return null
  }
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'AKTEST').stubEnv('AWS_SECRET_ACCESS_KEY', 'a-secret')
  onTestFinished(() => {
    bucket.close()
    vi.unstubAllEnvs()
  })
  return bucket.endpoint
}

describe.each([
  ['file', 8192],
  ['s3', 8192],
  ['s3', 2 ** 20 + 8192],
])('%s, objects of %d bytes', (scheme, size) => {
  const object = { run: '0123456789ab', name: 'a.0.1.0.dat', version: 7, size }

  async function open(): Promise<{ lane: Access; folder: string; file: string }> {
    const dir = tempFolder()
    const folder = scheme === 's3' ? 's3://bucket/run/' : `file://${dir}/`
    const place = await openPlace({
      ...{ bases: [folder], lanes: 2, size, syncs: false, timeoutMs: 30_000, store: {} },
      containment: resolveContainment([folder], false),
      endpoint: scheme === 's3' ? await serveBucket(dir) : null,
    })
    onTestFinished(place.close)
    return { lane: place.lanes[0] as Access, folder, file: path.join(dir, object.name) }
  }

  it('a write stores its version, which is right for readers that expect it or an earlier one', async () => {
    const { lane, folder, file } = await open()
    const leftOut: number[] = []
    const leaveOut = (ms: number): number => leftOut.push(ms)
    await lane.write(folder, { ...object, version: 6 }, true)
    await lane.write(folder, object, false, leaveOut)
    expect(readFileSync(file).equals(contentsOf(object, 7, size))).toBe(true)
    expect(await lane.read(folder, object, undefined, leaveOut)).toBe('right')
    expect(await lane.read(folder, { ...object, version: 6 })).toBe('right')
    expect(leftOut.map((ms) => ms > 0)).toEqual([true, true])
  })

  it('wrong data is returned as it is stored, and later calls leave it alone', async () => {
    const { lane, folder, file } = await open()
    const right = contentsOf(object, 7, size)
    const wrong = Object.entries({
      older: contentsOf(object, 6, size),
      foreign: contentsOf({ ...object, name: 'b.0.1.0.dat' }, 7, size),
      flipped: Buffer.from(right).fill(right.readUInt8(size - 100) ^ 1, size - 100, size - 99),
      mixed: Buffer.concat([right.subarray(0, -512), contentsOf(object, 8, 512, size - 512)]),
      zeros: Buffer.alloc(size),
      short: right.subarray(0, -512),
      odd: right.subarray(0, -1),
      empty: Buffer.alloc(0),
      long: contentsOf(object, 7, size + 512),
    })
    for (const [kind, stored] of wrong) {
      // The lane's memory now holds the right contents, which must not fill a gap.
      await lane.write(folder, object, true)
      writeFileSync(file, stored)
      const returned = await lane.read(folder, object)
      rmSync(file)
      await lane.write(folder, { ...object, version: 9 }, true)
      expect(Buffer.isBuffer(returned) && returned.equals(stored), kind).toBe(true)
    }
  })

  it('an object is only missing while its folder or bucket is there', async () => {
    const { lane, folder, file } = await open()
    expect(await lane.read(folder, object)).toBeNull()
    rmSync(path.dirname(file), { recursive: true })
    await expect(lane.read(folder, object)).rejects.toMatchObject({
      code: scheme === 's3' ? 'NOT_FOUND' : 'NOT_REACHABLE',
    })
  })
})
