/** Cleanups on an S3 server that keeps old versions and unfinished uploads. */

import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it } from 'vitest'
import { laneTag } from '../../../../src/work/objects/collections.ts'
import { cleanup, context, countOf, objectSet, onCleanup, op, operations, prepare, runStage } from '../../helpers.ts'
import { LockFiles } from '../lock-files.ts'
import { BUCKET, engineOfEachTest, sendError, setEnvironment, startScript } from '../s3-servers.ts'

const engine = engineOfEachTest()

interface Version {
  readonly key: string
  readonly id: string
  readonly isMarker: boolean
}

/** A bucket with versions. Its listings have pages of 1000 entries, as on AWS. */
class Versions {
  versions: Version[] = []
  uploads: { readonly key: string; readonly id: string }[] = []
  readonly deletes: number[] = []
  /** Keys that can't be deleted. */
  readonly locked = new Set<string>()
  #ids = 0

  add(key: string, isMarker = false): void {
    // Newer versions come first.
    this.versions.unshift({ key, id: `v${this.#ids++}`, isMarker })
  }

  answer(method: string, url: URL, body: string, response: ServerResponse): void {
    const { searchParams: query, pathname } = url
    const key = decodeURIComponent(pathname.slice(`/${BUCKET}/`.length))
    if (query.has('versioning'))
      response.end('<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>')
    else if (query.has('versions'))
      response.end(this.#list(query.get('key-marker') ?? '', query.get('version-id-marker')))
    else if (query.has('uploads')) {
      const uploads = this.uploads.map((one) => `<Upload><Key>${one.key}</Key><UploadId>${one.id}</UploadId></Upload>`)
      response.end(`<ListMultipartUploadsResult>${uploads.join('')}</ListMultipartUploadsResult>`)
    } else if (query.has('delete')) response.end(this.#delete(body))
    else if (query.has('list-type')) {
      const keys = [...new Set(this.versions.map((one) => one.key))].filter((one) => this.#isThere(one)).sort()
      response.end(`<ListBucketResult>${keys.map((one) => `<Key>${one}</Key>`).join('')}</ListBucketResult>`)
    } else if (method === 'DELETE') {
      this.uploads = this.uploads.filter(({ id }) => id !== query.get('uploadId'))
      response.writeHead(204).end()
    } else if (method === 'PUT') {
      this.add(key)
      response.setHeader('etag', '"tag"').end()
    } else sendError(response, 404, 'NoSuchKey')
  }

  #isThere(key: string): boolean {
    return this.versions.find((one) => one.key === key)?.isMarker === false
  }

  /** Like MinIO, it appends a note to its markers. */
  #list(marker: string, idMarker: string | null): string {
    const keyMarker = marker.replace('[note]', '')
    const all = [...this.versions].sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0))
    const at = all.findIndex(({ key, id }) => key === keyMarker && id === idMarker)
    const rest = at >= 0 ? all.slice(at + 1) : all.filter(({ key }) => key > keyMarker)
    const page = rest.slice(0, 1000)
    const last = page.at(-1)
    const entries = page.map(({ key, id, isMarker }) => {
      const name = isMarker ? 'DeleteMarker' : 'Version'
      return `<${name}><Key>${key}</Key><VersionId>${id}</VersionId></${name}>`
    })
    const next = `<NextKeyMarker>${last?.key}[note]</NextKeyMarker><NextVersionIdMarker>${last?.id}</NextVersionIdMarker>`
    return `<ListVersionsResult>${rest.length > page.length ? next : ''}${entries.join('')}</ListVersionsResult>`
  }

  #delete(body: string): string {
    const wanted = [...body.matchAll(/<Key>(.*?)<\/Key><VersionId>(.*?)<\/VersionId>/g)].map(([, key = '', id]) => ({
      key,
      id,
    }))
    this.deletes.push(wanted.length)
    const refused = wanted.filter(({ key }) => this.locked.has(key))
    const ids = new Set(wanted.filter(({ key }) => !this.locked.has(key)).map(({ id }) => id))
    this.versions = this.versions.filter(({ id }) => !ids.has(id))
    const errors = refused.map(
      ({ key }) => `<Error><Key>${key}</Key><Code>AccessDenied</Code><Message>locked</Message></Error>`,
    )
    return `<DeleteResult>${errors.join('')}</DeleteResult>`
  }
}

async function startVersions(): Promise<{ readonly bucket: Versions; readonly base: string }> {
  const bucket = new Versions()
  const { base } = await startScript((_request, response) => response.end())
  const locks = new LockFiles()
  const server = createServer(async (request, response) => {
    if (locks.answer(request, response)) return

    let body = ''
    for await (const part of request) body += part
    bucket.answer(request.method ?? '', new URL(request.url ?? '', 'http://x'), body, response)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onCleanup(() => {
    server.close()
    server.closeAllConnections()
  })
  setEnvironment({ AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}` })
  return { bucket, base }
}

it('deletes all versions of what the run created, a thousand at a time, and aborts its uploads', async () => {
  const { bucket, base } = await startVersions()
  const set = objectSet(base, { count: 1500, size: { kind: 'fixed', bytes: 0 } })
  const keyOf = (number: number): string => `dir/prepared-${String(number).padStart(8, '0')}.dat`
  for (const force of [{}, { forceOverwrite: true }]) {
    expect((await runStage(engine, prepare([set], { concurrency: 8, ...force }))).objects.created).toBe(1500)
  }
  bucket.add(keyOf(7), true)
  await runStage(engine, operations([op('put', base)], 30, { concurrency: 3 }))
  expect(bucket.versions).toHaveLength(2 * 1500 + 1 + 30)
  // Objects of others: with a higher number, another name, or from another run.
  const others = [keyOf(1500), 'dir/film.mkv', `dir/${laneTag({ run: 'other', plan: 1, sequence: 1, agent: 'a' }, 0)}0`]
  for (const key of others) bucket.add(key)
  const killed = `dir/${laneTag({ ...context(), agent: 'killed' }, 3)}8`
  bucket.uploads = [keyOf(3), killed, ...others].map((key, id) => ({ key, id: `u${id}` }))
  const cleaned = await runStage(engine, cleanup([set], { putUris: [base], concurrency: 4 }))
  expect(cleaned).toMatchObject({ status: 'ok', errorSamples: [], warnings: [], objects: { deleted: 1530 } })
  expect(bucket.versions.map(({ key }) => key).sort()).toEqual([...others].sort())
  expect(bucket.uploads.map(({ key }) => key)).toEqual(others)
  expect(bucket.deletes.reduce((sum, count) => sum + count, 0)).toBe(3031)
  expect(Math.max(...bucket.deletes)).toBeLessThanOrEqual(1000)
  expect(bucket.deletes.length).toBeLessThan(20)
})

it('names what it could not delete', async () => {
  const { bucket, base } = await startVersions()
  const set = objectSet(base, { count: 20, size: { kind: 'fixed', bytes: 0 } })
  await runStage(engine, prepare([set]))
  bucket.locked.add('dir/prepared-00000004.dat')
  const cleaned = await runStage(engine, cleanup([set]))
  expect(cleaned).toMatchObject({ status: 'failed', code: 'CLEANUP_INCOMPLETE', objects: { deleted: 19 } })
  expect(countOf(cleaned, 'delete')).toMatchObject({ count: 19, errors: 1 })
  expect(cleaned.warnings).toEqual([
    `Could not delete ${base}prepared-00000004.dat`,
    `Could not remove prepared-00000004.dat from ${base}`,
  ])
  expect(bucket.versions.map(({ key }) => key)).toEqual(['dir/prepared-00000004.dat'])
})
