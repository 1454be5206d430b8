/** The access logs of servers become rows, and nothing else of them gets further. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { buffer } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readReplayRows } from '../../../../src/io/engine/scripts/log-rows.ts'
import { readInOrder } from '../../../../src/io/engine/scripts/schedule.ts'
import { logForHosts } from '../../../../src/io/kinds/replay/brought-logs.ts'
import { OPS } from '../../../../src/work/operations.ts'

const NOON = Date.parse('2027-01-10T12:00:00Z')
const SECRETS = /SECRET|192\.0\.2\.7/

function fileWith(contents: string | Buffer): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-logs-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(path.join(folder, 'access.log'), contents)
  return path.join(folder, 'access.log')
}

const logOf = (...lines: string[]): string => fileWith(`${lines.join('\n')}\n`)

/** Each row as "op name bytes ms", in the order of play. */
async function rowsOf(file: string, putBytes?: number): Promise<string[]> {
  const { rows, order } = await readInOrder(file, putBytes)
  const names = [...rows.uris.keys()]
  const textOf = (at: number): string =>
    `${OPS[rows.ops[at] ?? 0]} ${names[rows.names[at] ?? 0]} ${rows.bytes[at]} ${(rows.starts[at] ?? 0) - NOON}`
  return Array.from(order, textOf)
}

const time = (second: number): string => `[10/Jan/2027:13:00:0${second} +0100]`

const aws = (second: number, operation: string, key: string, sizes: string, status = 200, query = ''): string =>
  `79a5 media ${time(second)} 192.0.2.7 arn:aws:iam::1:user/SECRET 3E57 ${operation} ${key} ` +
  `"GET /media/${key}?X-Amz-Signature=SECRET${query} HTTP/1.1" ${status} - ${sizes} 70 10 "-" "aws-cli/2" - SECRET SigV4`

const combined = (second: number, request: string, status: number, bytes: number): string =>
  `192.0.2.7 - SECRET ${time(second)} "${request} HTTP/1.1" ${status} ${bytes} "-" "curl/8"`

const ceph = (...line: Parameters<typeof combined>): string =>
  `2027-01-10T12:00:00.000+0000 7f1b 1 beast: 0x7f1b2c: ${combined(...line)} - latency=0.001s`

function minio(ms: number, api: object, more: object = {}): string {
  const time = new Date(NOON + ms + 5).toISOString()
  const all = { bucket: 'media', statusCode: 200, timeToResponse: '5000000ns', ...api }
  return JSON.stringify({ version: '1', time, api: all, remotehost: '192.0.2.7', accessKey: 'SECRET', ...more })
}

const LOGS = {
  aws: [
    aws(1, 'REST.PUT.OBJECT', 'a%20b.jpg', '- 300'),
    aws(0, 'REST.GET.OBJECT', 'old.jpg', '100 5000', 206),
    aws(2, 'REST.GET.OBJECT', 'gone.jpg', '243 -', 404),
    aws(2, 'REST.GET.BUCKET', '-', '512 -', 200, '&prefix=2027%2Fjan'),
    aws(3, 'REST.PUT.PART', 'big', '- 700'),
    aws(3, 'REST.PUT.PART', 'big', '- 50'),
    aws(3, 'REST.POST.UPLOAD', 'big', '200 -'),
    aws(4, 'REST.GET.VERSIONING', '-', '113 -'),
    aws(4, 'REST.GET.OBJECT', 'old.jpg', '- 5000', 304),
    aws(5, 'REST.DELETE.OBJECT', 'big', '- 750', 204),
  ],
  minio: [
    minio(250, { name: 'GetObject', object: 'old', tx: 900 }, { responseHeader: { 'Content-Length': '100' } }),
    minio(
      1,
      { name: 'PutObject', object: 'new', rx: 475 },
      { requestHeader: { 'X-Amz-Decoded-Content-Length': '300' } },
    ),
    minio(300, { name: 'ListObjectsV2' }, { requestQuery: { prefix: 'a/b', 'X-Amz-Signature': 'SECRET' } }),
    minio(310, { name: 'ListObjectsV2' }, { requestQuery: { 'continuation-token': 'SECRET' } }),
    minio(400, { name: 'DeleteMultipleObjects', objects: [{ objectName: 'old' }, { objectName: 'new' }] }),
    minio(500, { name: 'GetBucketLocation' }),
  ],
  nginx: [
    combined(0, 'GET /media/a.jpg?token=SECRET', 200, 100),
    combined(0, 'HEAD http://me:SECRET@proxy/media/a.jpg', 200, 0),
    combined(0, 'GET /media/', 200, 800),
    combined(0, 'GET /media/caf\\xC3\\xA9.jpg', 200, 7),
    combined(1, 'DELETE /media/a.jpg', 204, 0),
  ],
  ceph: [
    '2027-01-10T12:00:00.000+0000 7f1b 1 ====== starting new request req=0x7f1b =====',
    ceph(0, 'PUT /media', 200, 0),
    ceph(1, 'PUT /media/a?X-Amz-Credential=SECRET', 200, 300),
    ceph(2, 'GET /media?list-type=2&prefix=d%2F', 200, 400),
  ],
}

describe('the rows', () => {
  it("of S3's log are in the order of time, with one put for an upload in parts", async () => {
    expect(await rowsOf(logOf(...LOGS.aws))).toEqual([
      'get s3://media/old.jpg 100 0',
      'put s3://media/a b.jpg 300 1000',
      'list s3://media/2027/ 0 2000',
      'put s3://media/big 750 3000',
      'stat s3://media/old.jpg 0 4000',
      'delete s3://media/big 0 5000',
    ])
  })

  it("of MinIO's log have the time of the request, and the bytes of the object", async () => {
    expect(await rowsOf(logOf(...LOGS.minio))).toEqual([
      'put s3://media/new 300 1',
      'get s3://media/old 100 250',
      'list s3://media/a/ 0 300',
      'delete s3://media/old 0 400',
      'delete s3://media/new 0 400',
    ])
  })

  it('of nginx are spread over their second', async () => {
    expect(await rowsOf(logOf(...LOGS.nginx))).toEqual([
      'get /media/a.jpg 100 0',
      'stat /media/a.jpg 0 250',
      'list /media/ 0 500',
      'get /media/café.jpg 7 750',
      'delete /media/a.jpg 0 1000',
    ])
  })

  it("of Ceph's gateway leave out its other messages", async () => {
    expect(await rowsOf(logOf(...LOGS.ceph))).toEqual(['put /media/a 300 1000', 'list /media/d/ 0 2000'])
  })
})

it.each(Object.entries(LOGS))('hosts get the rows of the log of %s, and nothing else', async (_, lines) => {
  const log = logOf(...lines)
  const sent = await buffer((await logForHosts(log))())

  expect(lines.join()).toMatch(SECRETS)
  expect(String(gunzipSync(sent))).not.toMatch(SECRETS)
  expect(await rowsOf(fileWith(sent))).toEqual(await rowsOf(log))
})

it('the size of a put is asked for, and never guessed', async () => {
  const log = logOf(combined(0, 'PUT /media/a', 201, 25))

  await expect(rowsOf(log)).rejects.toThrow('--put-size')
  expect(await rowsOf(log, 4096)).toEqual(['put /media/a 4096 0'])
})

it.each(Object.entries(LOGS).filter(([name]) => name !== 'ceph'))(
  'a damaged line in the log of %s is named, but not quoted',
  async (_, [first = '', second = '']) => {
    const error = await readReplayRows(logOf(first, 'SECRET', second)).catch((error) => error)

    expect(error).toMatchObject({ code: 'BAD_LOG', message: expect.stringContaining('access.log:2: ') })
    expect(error.message).not.toMatch(SECRETS)
  },
)

it('a log that is cut off in its last line is played up to there', async () => {
  const rows = await readReplayRows(fileWith(`${LOGS.nginx[0]}\n${LOGS.nginx[1]?.slice(0, 30)}`))
  expect([rows.count, rows.warnings.map(({ code }) => code)]).toEqual([1, ['LOG_ENDS_EARLY']])
})

it('an unknown format is refused with the known ones', async () => {
  const error = await readReplayRows(logOf('openat(AT_FDCWD, "SECRET", O_RDONLY) = 3')).catch((error) => error)

  expect(error.message).toMatch(/S3's server access log.*MinIO.*Ceph.*nginx.*paceline capture/)
  expect(error.message).not.toMatch(SECRETS)
})
