/** After a load with faults, lanes repeat the operations that have failed. */

import { renameSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import {
  context,
  countOf,
  dataIn,
  execute,
  objectSet,
  onFiles,
  op,
  operations,
  prepare,
  runStage,
} from '../../helpers.ts'
import { engineOfEachTest, sendError, startScript } from '../../stores/s3-servers.ts'

describe('on files', () => {
  /** Gets of ten files, of which one is away. */
  async function read(comesBack: boolean) {
    const { base, engine } = onFiles()
    const prepared = [objectSet(base, { count: 10 })]
    await runStage(engine, prepare(prepared))
    const file = fileURLToPath(base + dataIn(fileURLToPath(base))[0])
    renameSync(file, `${file}.away`)
    let isAway = true
    const work = execute([op('get', `${base}prepared-*`)], { prepared, durationMs: 2000, takesLastLook: true })
    return await runStage(engine, work, context(), {
      onProgress: ({ errors }) => {
        if (!comesBack || !isAway || errors === 0) return
        isAway = false
        renameSync(`${file}.away`, file)
      },
    })
  }

  it('a file that is gone for good fails again', async () => {
    const again = (await read(false)).failing?.again
    expect(again?.succeeded).toBe(0)
    expect(again?.failed).toBeGreaterThan(0)
  })

  it('a file that is back works again, and the samples end with the load', async () => {
    const ran = await read(true)
    expect(ran).toMatchObject({ status: 'ok', failing: { again: { failed: 0 } } })
    expect(ran.perf.filter(({ ops }) => ops === 0)).toEqual([])
  })
})

describe('on object storage', () => {
  const engine = engineOfEachTest()

  async function put(fails: (count: number) => boolean, takesLastLook = true) {
    const script = await startScript((_, response, count) => {
      if (fails(count)) sendError(response, 403, 'AccessDenied')
      else response.writeHead(200, { etag: '"1"' }).end()
    })
    const work = operations([op('put', script.base)], 20, { concurrency: 1, takesLastLook })
    const ran = await runStage(engine, work)
    return { ran, urls: script.requests.map(({ url }) => url) }
  }

  it('only the failed puts are repeated, and the repeats are in no figure', async () => {
    const { ran, urls } = await put((count) => count === 3 || count === 4)
    expect(countOf(ran, 'put')).toMatchObject({ count: 18, errors: 2 })
    expect(ran.failing?.again).toEqual({ succeeded: urls.length - 20, failed: 0 })
    expect(new Set(urls.slice(20))).toEqual(new Set([urls[2], urls[3]]))
  })

  it('errors that come at random show in the repeats', async () => {
    const { ran } = await put((count) => count === 3 || count === 25)
    expect(ran.failing?.again).toEqual({ succeeded: 4, failed: 1 })
  })

  it('a stage without faults repeats nothing', async () => {
    const { ran, urls } = await put((count) => count === 3, false)
    expect([ran.failing?.again, urls.length]).toEqual([undefined, 20])
  })
})
