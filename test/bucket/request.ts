/** Reads what a request to a bucket asks for, in the protocol of S3, Azure or Google's JSON API. */

import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'

export type Service = 's3' | 'az' | 'gs'

type ObjectOp = 'get' | 'stat' | 'put' | 'copy' | 'tag' | 'delete'
type UploadOp = 'begin' | 'part' | 'complete' | 'abort'
type BucketOp = 'list' | 'versions' | 'uploads' | 'versioning' | 'batch'
export type Op = ObjectOp | UploadOp | BucketOp

/** An object, or one of its versions. */
export interface Address {
  readonly key: string
  readonly version: string | null
}

export interface BucketRequest extends Address {
  readonly service: Service
  readonly op: Op
  readonly method: string
  readonly url: string
  readonly query: URLSearchParams
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
  readonly socket: Socket
  /** The access key that has signed it, or ''. Tests give each agent or tenant its own. */
  readonly accessKey: string
  /** What a delete or a batch removes. */
  readonly deletes: readonly Address[]
}

/** Lock files, markers and probes, which are in none of Paceline's figures. */
export const isBookkeeping = (key: string): boolean => key.includes('.paceline')

export function readRequest(incoming: IncomingMessage, body: Buffer): BucketRequest {
  const { method = '', url = '', headers, socket } = incoming
  const service = 'x-ms-version' in headers ? 'az' : url.includes('/storage/v1') ? 'gs' : 's3'
  const query = new URLSearchParams(url.split('?')[1])
  const address = addressIn(url, service)
  const op = opOf(method, address.key, query, headers, service)

  const accessKey = /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1] ?? ''
  const deletes = op === 'batch' ? deletesIn(String(body), service) : op === 'delete' ? [address] : []
  return { ...address, service, op, method, url, query, headers, body, socket, accessKey, deletes }
}

/** The name of the bucket doesn't count. */
const KEY_IN_PATH = {
  s3: /^\/?[^/]+\/(.*)/,
  az: /^(?:\/account(?=\/)|(?!\/account\/))\/[^/]*\/(.*)/,
  gs: /\/b\/[^/]+\/o\/(.*)/,
}

export function addressIn(url: string, service: Service): Address {
  const [path = '', search] = url.split('?')
  const query = new URLSearchParams(search)
  return {
    key: query.get('name') ?? decodeURIComponent(KEY_IN_PATH[service].exec(path)?.[1] ?? ''),
    version: query.get('versionId') ?? query.get('versionid') ?? query.get('generation'),
  }
}

function opOf(method: string, key: string, query: URLSearchParams, headers: IncomingHttpHeaders, service: Service): Op {
  if (key === '') {
    if (method === 'POST') return 'batch'
    if (query.get('include')?.includes('versions')) return 'versions'
    return (['versioning', 'versions', 'uploads'] as const).find((name) => query.has(name)) ?? 'list'
  }

  if (query.has('uploads')) return 'begin'
  if (query.has('uploadId')) return method === 'PUT' ? 'part' : method === 'POST' ? 'complete' : 'abort'
  if (query.has('tagging')) return 'tag'
  if ('x-amz-copy-source' in headers) return 'copy'
  if (method === 'PUT' || method === 'POST') return 'put'
  if (method === 'DELETE') return 'delete'
  return method === 'HEAD' || (service === 'gs' && !query.has('alt')) ? 'stat' : 'get'
}

function deletesIn(body: string, service: Service): Address[] {
  if (service !== 's3') return [...body.matchAll(/DELETE (\S+)/g)].map(([, url = '']) => addressIn(url, service))

  const objects = body.matchAll(/<Key>(.*?)<\/Key>(?:<VersionId>(.*?)<)?/g)
  return [...objects].map(([, key = '', version = null]) => ({ key, version }))
}
