/** Performs requests on a storage, counts and logs them. Its options are the usual oddities of real services. */

import { Upload } from '../../bench/calibration/storage/uploads.ts'
import {
  type Answer,
  BUSY,
  batchAnswer,
  DENIED,
  type Deleted,
  failure,
  objectAnswer,
  pageAnswer,
  storedAnswer,
  success,
  tag,
} from './answers.ts'
import { pageOf } from './listing.ts'
import { type Address, addressIn, type BucketRequest, isBookkeeping, type Op } from './request.ts'
import { etagOf, Storage, zeros } from './storage.ts'

/** The kinds of requests that are counted. `look`: a get or a stat. `key`: one delete in a batch. */
export type Asked = 'list' | 'look' | 'put' | 'part' | 'batch' | 'key' | 'other'

const ASKED: Partial<Record<Op, Asked>> = {
  list: 'list',
  versions: 'list',
  get: 'look',
  stat: 'look',
  put: 'put',
  copy: 'put',
  part: 'part',
  batch: 'batch',
}

/** A line of the log. A batch has a `delete` for each object. */
export interface Served {
  /** `held`: a request that a fault never answers. */
  readonly op: Op | 'held'
  /** The key below the bucket's `folder`. Of a listing: its prefix. */
  readonly name: string
  /** The bytes of a get, a put or a part. */
  readonly size: number
  /** False for a get, a stat or a delete of a missing object. */
  readonly found: boolean
  /** The number of objects after it. */
  readonly stored: number
  readonly accessKey: string
  /** The client's address. */
  readonly from: string
  /** In ms since 1970. */
  readonly at: number
}

export class BucketService extends Storage {
  /** Names in the log and in the methods for tests are below this folder, such as `bench/`. */
  folder = ''
  /** Other objects are read as zeros. */
  keepsContents: (key: string, size: number) => boolean = () => true
  /** Such a request is told "busy". */
  isBusy: (asked: Asked, key: string) => boolean = () => false
  /** Requests about lock files are neither counted nor told "busy". */
  sparesLocks = false
  /** A request waits for this before it is performed. */
  hold: (asked: Asked) => Promise<unknown> | undefined = () => undefined
  /** Deletes of these keys are denied. */
  keeps: (key: string) => boolean = () => false
  mayList = true
  /** Listings leave out the other keys. */
  isListed: (key: string) => boolean = () => true
  /** Sizes by key. Listings have them, although they don't exist. */
  readonly ghosts = new Map<string, number>()
  /** The status of a get or a stat of a key that doesn't exist, if listing is allowed. */
  missingStatus = 404

  /** Without those that were told "busy". */
  readonly asked: Record<Asked, number> = { list: 0, look: 0, put: 0, part: 0, batch: 0, key: 0, other: 0 }
  /** Names on all pages. */
  listed = 0
  readonly log: Served[] = []
  /** Is called before the answer is sent. */
  onServed: (served: Served, request: BucketRequest) => void = () => {}

  /** Adds an object of zeros. */
  add(name: string, size: number): void {
    this.store(this.folder + name, zeros(size))
  }

  lose(name: string): void {
    this.objects.delete(this.folder + name)
  }

  names(start = ''): string[] {
    return [...this.objects.keys()].flatMap((key) => (key.startsWith(this.folder + start) ? this.#nameOf(key) : []))
  }

  /** The log of one operation, without locks and probes. */
  served(op: string, start = ''): Served[] {
    return this.log.filter((one) => one.op === op && one.name.startsWith(start) && !isBookkeeping(one.name))
  }

  /** The same for all gets, stats, puts and parts, apart from those of missing objects. */
  transfers(): Served[] {
    return ['get', 'stat', 'put', 'part'].flatMap((op) => this.served(op)).filter(({ found }) => found)
  }

  /** Adds a line to the log. */
  note(request: BucketRequest, details: Partial<Served> = {}): void {
    const { op, key, accessKey, socket } = request
    const usual = { op, name: this.#nameOf(key), size: 0, found: true, stored: this.objects.size }
    const served = { ...usual, accessKey, from: socket.remoteAddress ?? '', at: Date.now(), ...details }
    this.log.push(served)
    this.onServed(served, request)
  }

  async serve(request: BucketRequest): Promise<Answer> {
    const asked = ASKED[request.op] ?? 'other'
    const isSpared = this.sparesLocks && request.url.includes('.paceline-in-use')
    if (!isSpared && this.#refuses(asked, request.key)) return BUSY[request.service]

    await this.hold(asked)
    return this.#perform(request)
  }

  /** Whether a put's If-Match or If-None-Match holds now. */
  meetsCondition({ key, headers }: BucketRequest): boolean {
    const { 'if-match': wanted, 'if-none-match': none } = headers
    const current = this.objects.get(key)
    return (wanted ?? none) === undefined || wanted === (current && etagOf(current))
  }

  #nameOf(key: string): string {
    return key.startsWith(this.folder) ? key.slice(this.folder.length) : key
  }

  #refuses(asked: Asked, key: string): boolean {
    if (this.isBusy(asked, key)) return true
    this.asked[asked]++
    return false
  }

  #perform(request: BucketRequest): Answer {
    switch (request.op) {
      case 'get':
      case 'stat':
      case 'tag':
        return this.#read(request)
      case 'put':
        return this.#put(request, request.body)
      case 'copy':
        return this.#copy(request)
      case 'delete':
        return this.#delete(request, request) === 'done' ? { status: 204 } : DENIED
      case 'batch':
        return this.#deleteBatch(request)
      case 'list':
      case 'versions':
        return this.#list(request)
      case 'versioning':
        return success(tag('VersioningConfiguration', this.hasVersions ? tag('Status', 'Enabled') : ''))
      case 'uploads':
        return this.#listUploads(request)
      case 'begin':
        return success(tag('InitiateMultipartUploadResult', tag('UploadId', this.beginUpload(request.key))))
      case 'part':
      case 'complete':
      case 'abort':
        return this.#continueUpload(request)
    }
  }

  #read(request: BucketRequest): Answer {
    const contents = this.objects.get(request.key)
    if (contents === undefined) {
      this.note(request, { found: false })
      return this.#missing(request)
    }

    const answer = request.op === 'tag' ? success() : objectAnswer(request, contents)
    this.note(request, { size: request.op === 'get' && answer.status < 300 ? (answer.body?.length ?? 0) : 0 })
    return answer
  }

  #missing({ service }: BucketRequest): Answer {
    const status = this.mayList ? this.missingStatus : 403
    return status === 404 && service === 's3' ? failure(404, 'NoSuchKey') : { status }
  }

  #put(request: BucketRequest, body: Buffer): Answer {
    if (!this.meetsCondition(request)) return failure(412, 'PreconditionFailed')

    const contents = this.keepsContents(request.key, body.length) ? body : zeros(body.length)
    const version = this.store(request.key, contents)
    this.note(request, { size: request.op === 'put' ? body.length : 0 })
    return storedAnswer(request, contents, version)
  }

  #copy(request: BucketRequest): Answer {
    const contents = this.objects.get(addressIn(`${request.headers['x-amz-copy-source']}`, 's3').key)
    if (contents !== undefined) return this.#put(request, contents)

    this.note(request, { found: false })
    return this.#missing(request)
  }

  #delete(request: BucketRequest, address: Address): Deleted['result'] {
    if (this.keeps(address.key)) return 'denied'

    const found = this.remove(address)
    this.note(request, { op: 'delete', name: this.#nameOf(address.key), found })
    return 'done'
  }

  #deleteBatch(request: BucketRequest): Answer {
    const deleted = request.deletes.map(
      (one): Deleted => ({ key: one.key, result: this.#refuses('key', one.key) ? 'busy' : this.#delete(request, one) }),
    )
    return batchAnswer(request.service, deleted)
  }

  #list(request: BucketRequest): Answer {
    if (!this.mayList) return DENIED

    const real = (request.op === 'versions' ? this.versions() : this.latest()).filter(({ key }) => this.isListed(key))
    const ghosts = [...this.ghosts].map(([key, size]) => ({ key, id: null, size, isLatest: true }))
    const { rows, hasMore } = pageOf([...real, ...ghosts], request.query)
    this.listed += rows.length
    this.note(request, { name: this.#nameOf(request.query.get('prefix') ?? '') })
    return pageAnswer(request, rows, hasMore ? rows.at(-1) : undefined)
  }

  /** Returns the upload's ID. */
  beginUpload(key: string): string {
    const upload = new Upload(key)
    this.uploads.set(upload.id, upload)
    return upload.id
  }

  #listUploads({ query }: BucketRequest): Answer {
    const uploads = [...this.uploads.values()].filter(({ key }) => key.startsWith(query.get('prefix') ?? ''))
    const rows = uploads.map(({ key, id }) => tag('Upload', tag('Key', key), tag('UploadId', id)))
    return success(tag('ListMultipartUploadsResult', ...rows))
  }

  #continueUpload(request: BucketRequest): Answer {
    const { op, query, body } = request
    const upload = this.uploads.get(query.get('uploadId') ?? '')
    if (upload === undefined) return failure(404, 'NoSuchUpload')

    if (op === 'part') {
      const part = this.keepsContents(upload.key, body.length) ? body : zeros(body.length)
      upload.parts.set(Number(query.get('partNumber')), part)
      this.note(request, { size: body.length })
      return success('', { etag: etagOf(part) })
    }

    const joined = op === 'complete' ? upload.join(String(body)) : null
    if (typeof joined === 'string') return failure(400, joined)

    const answer = joined === null ? { status: 204 } : this.#put(request, joined)
    if (answer.status < 300) this.uploads.delete(upload.id)
    return answer
  }
}
