/**
 * Turns the lines of servers' access logs into rows. A reader only takes the operation, the name, the size and the time. So credentials,
 * query strings and the addresses of clients get no further, not even into an error. Pure.
 */

import { unescape as decoded } from 'node:querystring'
import { z } from 'zod'
import { jsonIn } from '../../../shared/json-in.ts'

export interface LoggedRow {
  readonly op: 'get' | 'put' | 'stat' | 'list' | 'delete'
  readonly name: string
  /** NaN for a put whose size the log lacks. */
  readonly bytes: number
  /** Milliseconds since 1970. */
  readonly at: number
  /** Of the whole object, if the line says that. */
  readonly size?: number | undefined
}

/**
 * What one line has. It has no rows if its request was about no object, or a part of an upload. `other`: a replay can't repeat its request,
 * such as a copy. `damaged`: it isn't in the format.
 */
export type LineReading = readonly LoggedRow[] | 'failed' | 'other' | 'damaged'

export interface ServerFormat {
  /** As in "this line isn't in the format of …". */
  readonly name: string
  /** Whether a line near the start of a file shows this format. */
  matches(line: string): boolean
  /** Returns the reader of one file's lines. */
  open(): (line: string) => LineReading
}

const NOT_MODIFIED = 304

/** A request in the words that all formats share. `part` and `complete`: of an upload in parts, which becomes one put. */
interface Request extends Omit<LoggedRow, 'op'> {
  readonly op: LoggedRow['op'] | 'part' | 'complete' | 'none' | 'other'
  readonly status: number
  /** For a delete of several objects. */
  readonly names?: readonly string[] | undefined
}

/** `sign`: what identifies a line of this format. Default: any line that `parse` accepts. */
function formatOf(name: string, parse: (line: string) => Request | 'damaged', sign?: RegExp): ServerFormat {
  return {
    name,
    matches: (line) => sign?.test(line) ?? parse(line) !== 'damaged',
    open() {
      const uploaded = new Map<string, number>()
      return (line) => {
        const request = parse(line)
        return request === 'damaged' || Number.isNaN(request.at) ? 'damaged' : rowsOf(request, uploaded)
      }
    },
  }
}

/** `uploaded`: the bytes so far of each upload in parts. */
function rowsOf({ op, status, names, ...row }: Request, uploaded: Map<string, number>): LineReading {
  if (op === 'none') return []
  // The server has only looked at the object.
  if (status === NOT_MODIFIED && (op === 'get' || op === 'stat')) return [{ ...row, op: 'stat', bytes: 0 }]
  if (status < 200 || status >= 300) return 'failed'
  if (op === 'other') return op

  if (op === 'part') {
    uploaded.set(row.name, (uploaded.get(row.name) ?? 0) + row.bytes)
    return []
  }
  if (op === 'complete') {
    const bytes = row.size ?? uploaded.get(row.name) ?? Number.NaN
    uploaded.delete(row.name)
    return [{ ...row, op: 'put', bytes }]
  }
  const bytes = op === 'get' || op === 'put' ? row.bytes : 0
  return (names ?? [row.name]).map((name) => ({ ...row, op, name, bytes }))
}

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

/** Reads `10/Jan/2027:12:00:00 +0100`, which may have a fraction of a second. NaN for anything else. */
function timeOf(text: string): number {
  const [, day, month = '', year, time, zone = ''] = /^(\d\d)\/(\w+)\/(\d{4}):([\d:.]+) ([+-]\d{4})$/.exec(text) ?? []
  const number = String(MONTHS.indexOf(month) + 1).padStart(2, '0')
  return Date.parse(`${year}-${number}-${day}T${time}${zone.slice(0, 3)}:${zone.slice(3)}`)
}

/** A listing of `photos/2026-` reads the folder `photos/`. */
function folderOf(prefix: string | null | undefined): string {
  return prefix?.slice(0, prefix.lastIndexOf('/') + 1) ?? ''
}

function queryOf(target: string): URLSearchParams {
  return new URLSearchParams(/\?(.*)/.exec(target)?.[1])
}

function numberOf(text: string | undefined): number | undefined {
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : undefined
}

/** As in `OWNER BUCKET [TIME] ADDRESS USER ID REST.GET.OBJECT KEY "GET /KEY HTTP/1.1" STATUS ERROR SENT SIZE`. More fields follow. */
const AWS_LINE =
  /^\S+ (\S+) \[([^\]]+)\] \S+ \S+ \S+ ([A-Z0-9_]+\.[\w.]+) (\S+) (?:"(.*?)"|-) (\d{3}|-) \S+ (\S+) (\S+)/
const AWS_OPS: Readonly<Record<string, Request['op']>> = {
  'REST.GET.OBJECT': 'get',
  'WEBSITE.GET.OBJECT': 'get',
  'REST.HEAD.OBJECT': 'stat',
  'WEBSITE.HEAD.OBJECT': 'stat',
  'REST.PUT.OBJECT': 'put',
  'REST.POST.OBJECT': 'put',
  'REST.DELETE.OBJECT': 'delete',
  'BATCH.DELETE.OBJECT': 'delete',
  'REST.GET.BUCKET': 'list',
  'REST.POST.UPLOADS': 'none',
  'REST.PUT.PART': 'part',
  'REST.POST.UPLOAD': 'complete',
}

function parseAws(line: string): Request | 'damaged' {
  const [, bucket, time, operation = '', key = '', request = '', status, sent, whole] = AWS_LINE.exec(line) ?? []
  if (time === undefined) return 'damaged'

  // S3 also logs what it does by itself, such as an expiry.
  const op = AWS_OPS[operation] ?? (key === '-' || operation.startsWith('S3.') ? 'none' : 'other')
  const path = op === 'list' ? folderOf(queryOf(request.split(' ')[1] ?? '').get('prefix')) : decoded(key)
  const size = numberOf(whole)
  const bytes = (op === 'get' ? numberOf(sent) : size) ?? 0
  return { op, name: `s3://${bucket}/${path}`, bytes, size, at: timeOf(time), status: numberOf(status) ?? 0 }
}

const headers = z.record(z.string(), z.string()).default({})
const minioEntry = z.object({
  time: z.string(),
  api: z.object({
    name: z.string().default(''),
    bucket: z.string().default(''),
    object: z.string().default(''),
    objects: z.array(z.object({ objectName: z.string() })).optional(),
    statusCode: z.number().default(0),
    rx: z.number().default(0),
    tx: z.number().default(0),
    timeToResponse: z.string().default(''),
  }),
  requestQuery: headers,
  requestHeader: headers,
  responseHeader: headers,
})
const MINIO_OPS: Readonly<Record<string, Request['op']>> = {
  GetObject: 'get',
  HeadObject: 'stat',
  PutObject: 'put',
  DeleteObject: 'delete',
  DeleteMultipleObjects: 'delete',
  ListObjectsV1: 'list',
  ListObjectsV2: 'list',
  ListObjectsV2M: 'list',
  NewMultipartUpload: 'none',
  PutObjectPart: 'part',
  CompleteMultipartUpload: 'complete',
}

function parseMinio(line: string): Request | 'damaged' {
  const { data } = minioEntry.safeParse(jsonIn(line))
  if (data === undefined) return 'damaged'
  const { time, api, requestQuery, requestHeader, responseHeader } = data

  // The server also logs what it does by itself, without a status.
  const isOfClient = api.statusCode > 0 && !isFurtherPage(new URLSearchParams(requestQuery))
  const op = isOfClient ? (MINIO_OPS[api.name] ?? (api.object === '' ? 'none' : 'other')) : 'none'
  const nameOf = (path: string): string => `s3://${api.bucket}/${path}`

  // `rx` also has the signatures of chunks.
  const received = numberOf(requestHeader['X-Amz-Decoded-Content-Length'] ?? requestHeader['Content-Length']) ?? api.rx
  const length = numberOf(responseHeader['Content-Length'])
  const whole = numberOf(responseHeader['Content-Range']?.split('/')[1]) ?? length
  const tookMs = (numberOf(api.timeToResponse.replace(/ns$/, '')) ?? 0) / 1e6
  return {
    op,
    name: nameOf(op === 'list' ? folderOf(requestQuery.prefix) : api.object),
    names: api.name === 'DeleteMultipleObjects' ? (api.objects ?? []).map((one) => nameOf(one.objectName)) : undefined,
    bytes: op === 'get' ? (length ?? api.tx) : Math.max(0, received),
    size: op === 'get' || op === 'stat' ? whole : undefined,
    at: Date.parse(time) - tookMs,
    status: api.statusCode,
  }
}

/** Whether a request continues a listing. It isn't replayed, because a replayed listing reads all its pages itself. */
function isFurtherPage(query: URLSearchParams): boolean {
  return Boolean(query.get('continuation-token') ?? query.get('marker'))
}

/** As in `ADDRESS - USER [TIME] "GET /photos/a.jpg HTTP/1.1" STATUS BYTES`. It captures the last four. */
const COMBINED = /\S+ \S+ .*?\[(\d\d\/[^\]]+)\] "((?:[^"\\]|\\.)*)" (\d{3}) (\d+|-)/
const NGINX_LINE = new RegExp(`^${COMBINED.source}`)
const CEPH_SIGN = / beast: 0x\w+: /
const CEPH_LINE = new RegExp(CEPH_SIGN.source + COMBINED.source)
const METHODS: Readonly<Record<string, Request['op']>> = { GET: 'get', HEAD: 'stat', PUT: 'put', DELETE: 'delete' }
/** With one of these in its query, a request of S3 is about settings, or begins an upload in parts. */
const NOT_ABOUT_DATA = 'acl cors encryption lifecycle location object-lock policy tagging uploads versioning'.split(' ')

/** `hasPutSizes`: the bytes of a line include those that the server has received. */
function parseCombined(match: RegExpExecArray | null, hasPutSizes: boolean): Request | 'damaged' {
  const [, time, request = '', status, sent] = match ?? []
  if (time === undefined) return 'damaged'

  // nginx logs an odd byte as `\xC3`.
  const [method = '', target = ''] = request.replaceAll('\\x', '%').split(' ')
  // The request to a proxy names its host, and may have a login.
  const path = decoded(target.replace(/^\w+:\/\/[^/]*/, '').replace(/[?#].*/, '')).slice(1)
  const query = queryOf(target)
  const op = operationOf(method, path, query)
  const asFolder = path === '' || path.endsWith('/') ? path : `${path}/`
  const name = op === 'list' ? `/${asFolder}${folderOf(query.get('prefix'))}` : `/${path}`
  const bytes = op === 'get' || hasPutSizes ? (numberOf(sent) ?? 0) : Number.NaN
  return { op, name, bytes, at: timeOf(time), status: Number(status) }
}

function operationOf(method: string, path: string, query: URLSearchParams): Request['op'] {
  if (NOT_ABOUT_DATA.some((key) => query.has(key)) || isFurtherPage(query)) return 'none'
  if (query.has('uploadId')) return method === 'PUT' ? 'part' : method === 'POST' ? 'complete' : 'none'

  const isFolder = path === '' || path.endsWith('/')
  if (method === 'GET' && (isFolder || query.has('list-type') || query.has('prefix'))) return 'list'
  return isFolder ? 'none' : (METHODS[method] ?? 'other')
}

/** The gateway writes its other messages into the same file. */
function parseCeph(line: string): Request | 'damaged' {
  if (!CEPH_SIGN.test(line)) return { op: 'none', name: '', bytes: 0, at: 0, status: 0 }

  const request = parseCombined(CEPH_LINE.exec(line), true)
  const isOfBucket = request !== 'damaged' && request.op !== 'list' && request.name.lastIndexOf('/') === 0
  return isOfBucket && request.op !== 'other' ? { ...request, op: 'none' } : request
}

export const SERVER_FORMATS: readonly ServerFormat[] = [
  formatOf("S3's server access log", parseAws),
  formatOf("MinIO's audit log", parseMinio),
  formatOf("the log of Ceph's gateway", parseCeph, CEPH_SIGN),
  formatOf('the combined access log of nginx', (line) => parseCombined(NGINX_LINE.exec(line), false)),
]
