/**
 * The objects of a bucket whose keys start with one prefix. A service adds the requests in which it differs from the others.
 *
 * The methods are in groups, by who needs them. Lanes use `get`, `put`, `stat`, `remove` and their like: these take an `ObjectRef`, and
 * hold no large body in memory. Locks, probes and the stages that check data use `read`, `write`, `erase` and their like: these take a
 * name, and have the whole body in a Buffer.
 */

import { hash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { IoError } from '../../../shared/io-errors.ts'
import { asFolder } from '../../../shared/uri.ts'
import { CHUNK_BYTES, S3_PAGE_ENTRIES } from '../../../work/limits.ts'
import { isMark, type Owned } from '../../../work/objects/ownership.ts'
import type { AgentCause } from '../../../work/results/causes.ts'
import type { OpOptions, StoreOptions } from '../../../work/types.ts'
import type { Content } from '../../contents/content.ts'
import type { Call, ObjectRef, Store, Verifier, Verify } from '../types.ts'
import type { BodyBuffers } from './buffers.ts'
import { removePersistently } from './busy-deletes.ts'
import { type Checksum, checksumOf, checksumOfBuffer, checksumOfPart, type Header } from './checksum.ts'
import { ChunkCheck } from './chunk-check.ts'
import type { BodyStream } from './connection.ts'
import type { Endpoint } from './endpoint.ts'
import { isMissingObject, refusesBatch } from './faults.ts'
import { checkPath, encodeKey, encodePart } from './keys.ts'
import { type ListedPage, type Listing, type ListQuery, pageBelow } from './listing.ts'
import { type HttpRequest, type HttpResponse, sizeIn } from './operation.ts'
import { bodyOf, type PartRules, partSize, payloadHashOf, SENT_BYTES, type Upload } from './parts.ts'
import { getRanges, ignoredRange, RANGE_NOT_SATISFIABLE, sizeInRange } from './ranges.ts'

/** If this many single deletes fail from the start, the rest of their batch isn't tried. */
const TRIED_MAX = 20
/** If an object is replaced during this many gets in ranges, one request reads it: a writer can't disturb that. */
const RANGED_ATTEMPTS = 3
/** With more objects than this, their sizes are forgotten, so that a long run needs no more memory than a short one. */
const SEEN_SIZES_MAX = 200_000

export interface StoreParts {
  readonly base: string
  readonly endpoint: Endpoint
  readonly buffers: BodyBuffers
  readonly options: StoreOptions
  readonly profile: string | null
}

/** What a service says about one store. */
export interface Layout {
  readonly bucket: string
  /** All keys start with it: '' or with a slash at its end. */
  readonly prefix: string
  /** The path of a request in front of the key. */
  readonly root: string
  readonly checksum: Checksum
  readonly parts: PartRules
  /** Objects that one request deletes, at most. */
  readonly batchMax: number
  /** The query parameter that selects a version. */
  readonly versionKey: string
  /** For gets and stats. */
  readonly readHeaders: readonly Header[]
  readonly getQuery?: string
}

/** An object, or one version of it. */
export interface Version {
  /** Relative to the base. */
  readonly name: string
  /** Default: the current version. */
  readonly id?: string | undefined
}

/** What a conditional put expects: an object whose `versionHeader` has this value, or for null, no object. */
type Precondition = string | null

type Tolerates = NonNullable<HttpRequest['tolerates']>

interface Labelled {
  readonly label: string
  readonly partBytes: number | null
  readonly tolerates: Tolerates
}

/** Errors by the path of their object, relative to the base. */
export type Failures = Map<string, unknown>

/** Only the deletes of a workload are measured, and come with a `call`. All others are a cleanup, which only has to get done. */
export const isCleanup = (call: Call | undefined): boolean => call === undefined

/** Operations return bytes (get, put), a size (stat) or a count (list). They throw IoError, some even before they return a promise. */
export abstract class HttpStore implements Store {
  readonly base: string
  readonly place: string
  readonly endpoint: Endpoint
  protected readonly options: StoreOptions
  readonly layout: Layout
  readonly #buffers: BodyBuffers
  /** The path of all objects starts with it; encoded. */
  readonly #root: string
  /** By path: the size that the last answer to a ranged get has told. It may be out of date, because puts replace objects. */
  readonly #seenSizes = new Map<string, number>()
  readonly #headersByOptions = new Map<OpOptions | undefined, readonly Header[]>()
  readonly #optionsByLabel = new Map<string, OpOptions>()

  constructor({ base, endpoint, buffers, options, profile }: StoreParts, layout: Layout) {
    this.base = asFolder(base)
    this.place = `${profile} ${base.slice(0, base.indexOf(':'))} ${layout.bucket}/${layout.prefix}`
    this.endpoint = endpoint
    this.options = options
    this.layout = layout
    this.#buffers = buffers
    this.#root = checkPath(layout.root + encodeKey(layout.prefix))
    endpoint.probeFolder ??= this.#root
  }

  // What each service adds.

  /** For the request that creates an object. */
  protected abstract headersToCreate(options: OpOptions): Header[]
  /** Sends an object in parts. */
  protected abstract upload(name: string, upload: Upload): Promise<void>
  /** The keys on each page of a listing. */
  protected abstract pages(listing: Listing): AsyncIterable<ListedPage>
  /** Deletes up to `batchMax` objects, or all their versions. */
  protected abstract removeBatch(versions: readonly Version[], call?: Call): Promise<Failures>
  /** What `removeHidden` has to delete, page by page. */
  protected abstract hidden(owned: Owned): AsyncIterable<readonly Version[]>
  /** Lets the server copy an object of a store of the same service to `name` in this one. */
  abstract copy(from: this, ref: ObjectRef, name: string, call?: Call): Promise<void>
  /** Replaces the object's tags. */
  abstract tag(ref: ObjectRef, call?: Call): Promise<void>
  /** Creates the bucket, and also succeeds if another agent was faster. `note` gets what users should know about the new bucket. */
  abstract createBucket(note: (found: AgentCause) => void): Promise<void>

  // Names and options.

  get bucket(): string {
    return this.layout.bucket
  }

  /** Throws IoError BAD_WORK for an object without a name: the request would be for a folder, or the bucket itself. */
  protected pathOf(name: string): string {
    return checkPath(this.#root + encodeKey(checkName(name)))
  }

  protected keyOf(name: string): string {
    return checkPath(`/${this.layout.prefix}${checkName(name)}`).slice(1)
  }

  /** Those of an op have priority over those of the plan. */
  protected optionsOf(call?: Call): OpOptions {
    return { ...this.options, ...call?.options }
  }

  /** Returns the result of `headersToCreate` for an operation: the same list each time, which is faster to sign. */
  protected creating(call?: Call): readonly Header[] {
    let headers = this.#headersByOptions.get(call?.options)
    if (headers === undefined) {
      headers = this.headersToCreate(this.optionsOf(call))
      this.#headersByOptions.set(call?.options, headers)
    }
    return headers
  }

  /** Counts that an operation begins again with new requests. */
  protected countRetry(call?: Call): void {
    if (call?.retries !== undefined) call.retries++
    this.endpoint.onRepeat(false)
  }

  // The operations of lanes.

  /** Reads the whole object. Throws IoError TRUNCATED if it has fewer bytes than `ref.size`, unless that is -1: unknown. */
  get(ref: ObjectRef, verify: Verify | null, call?: Call): Promise<number> {
    return this.#read(ref, 0, ref.size, undefined, verify, call)
  }

  getRange(ref: ObjectRef, offset: number, length: number, verify: Verify | null, call?: Call): Promise<number> {
    // An empty range can't be written as a header.
    if (length === 0) return this.get(ref, verify, call)
    return this.#read(ref, offset, length, `bytes=${offset}-${offset + length - 1}`, verify, call)
  }

  /**
   * Reads up to `length` bytes of an object whose size is unknown. `offsetIn` chooses the place by the size that the object's last answer
   * has told, which is 0 at first. A stat would tell it too, but would be measured with the get.
   */
  async getUnsizedRange(
    ref: ObjectRef,
    offsetIn: (size: number) => number,
    length: number,
    verify: Verify | null,
    call?: Call,
  ): Promise<number> {
    const name = ref.dir + ref.file
    const offset = offsetIn(this.#seenSizes.get(name) ?? 0)
    const { readHeaders: headers, getQuery: query = '' } = this.layout
    const check = verify && this.#newCheck(offset, length, verify)

    try {
      const answer = await this.endpoint.request({
        kind: 'get',
        method: 'GET',
        path: this.pathOf(name),
        query,
        range: `bytes=${offset}-${offset + length - 1}`,
        headers,
        onData: check?.add.bind(check),
        tolerates: (status) => status === RANGE_NOT_SATISFIABLE,
        call,
      })
      if (this.#seenSizes.size === SEEN_SIZES_MAX) this.#seenSizes.clear()
      this.#seenSizes.set(name, sizeInRange(answer))

      if (answer.status !== RANGE_NOT_SATISFIABLE && answer.bytes > 0) {
        // A server may answer 200 if the range covers all of the object.
        if (answer.status !== 206 && (offset > 0 || answer.bytes > length)) throw ignoredRange(answer.status)
        check?.end()
        return answer.bytes
      }
    } finally {
      if (check !== null) this.#buffers.giveBack(check.buffer)
    }

    // Reading nothing would count as a very fast read.
    if (offset === 0) throw new IoError('TRUNCATED', 'is empty: it has no range to read')

    // A smaller object has replaced it.
    this.countRetry(call)
    return await this.getUnsizedRange(ref, () => 0, length, verify, call)
  }

  /** Like `get`, in ranges of `partBytes`. All of them are of one version. */
  async getInParts(ref: ObjectRef, partBytes: number, verifier: Verifier | null, call?: Call): Promise<number> {
    const { endpoint } = this
    const { readHeaders: headers, getQuery: query = '' } = this.layout
    const path = this.pathOf(ref.dir + ref.file)
    const deadline = endpoint.deadline()
    const request: HttpRequest = { kind: 'get', method: 'GET', path, query, headers, deadline, call }
    const verify = verifier?.verify ?? null
    const concurrency = call?.options?.partConcurrency ?? 1
    const pinnedTo = (answer: HttpResponse): HttpRequest | null => this.pinnedTo(answer, request)
    const download = { endpoint, request, partBytes, concurrency, buffers: this.#buffers, verify, pinnedTo }

    for (let attempt = 0; attempt < RANGED_ATTEMPTS && ref.size !== 0; attempt++) {
      const outcome = await getRanges(download)
      if (outcome === 'no range') break
      if (outcome !== 'replaced') {
        if (outcome < ref.size) throw endsEarly(outcome, ref.size)
        return outcome
      }

      verifier?.restart()
      this.countRetry(call)
    }
    return await this.get(ref, verify, call)
  }

  /** Returns `get` with the condition that the object is still that of this answer. Null without a strong ETag, which If-Match needs. */
  protected pinnedTo({ headers: { etag } }: HttpResponse, get: HttpRequest): HttpRequest | null {
    if (typeof etag !== 'string' || etag === '' || etag.startsWith('W/')) return null
    return { ...get, headers: [...(get.headers ?? []), ['if-match', etag]] }
  }

  /** Gets `length` bytes; -1: a whole object of unknown size. Like `put`, it isn't async: each further promise lowers the rate. */
  #read(
    ref: ObjectRef,
    offset: number,
    length: number,
    range: string | undefined,
    verify: Verify | null,
    call?: Call,
  ): Promise<number> {
    const { readHeaders: headers, getQuery: query = '' } = this.layout
    const { size } = ref
    const path = this.pathOf(ref.dir + ref.file)
    const check = verify && this.#newCheck(offset, length, verify)
    const onData = check?.add.bind(check)
    const read = this.endpoint.perform(
      { kind: 'get', method: 'GET', path, query, range, headers, onData, call },
      ({ status, bytes }) => {
        if (range !== undefined && status !== 206) throw ignoredRange(status)
        check?.end()
        if (size >= 0 && bytes < length) throw endsEarly(offset + bytes, size)
        return bytes
      },
    )
    return check === null ? read : read.finally(() => this.#buffers.giveBack(check.buffer))
  }

  /** Give its buffer back afterwards. */
  #newCheck(offset: number, length: number, verify: Verify): ChunkCheck {
    return new ChunkCheck(this.#buffers.take(length < 0 ? CHUNK_BYTES : Math.min(length, CHUNK_BYTES)), offset, verify)
  }

  /** Creates or replaces the object. If it fails, no incomplete object is left. */
  put(ref: ObjectRef, size: number, content: Content, partBytes: number | null, call?: Call): Promise<number> {
    const name = ref.dir + ref.file
    const { prepared } = content
    const part = this.partSize(size, partBytes ?? this.options.partBytes ?? null, call)
    if (part !== null || size > SENT_BYTES) return this.#putLarge(name, size, content, part, call)
    // The body needs a buffer of its own, because other lanes use the content's common memory next.
    const buffer = prepared ?? this.#buffers.take(size)
    const body = prepared?.subarray(0, size) ?? content.slice(0, size, buffer)
    const request = this.putRequest(name, body, checksumOf(this.layout.checksum, content, body), call)
    // After a failure, the buffer is left to the garbage collector.
    return this.endpoint.perform(request, () => {
      if (prepared === undefined) this.#buffers.giveBack(buffer)
      return size
    })
  }

  /** `part`: null for one request, whose body is made while it is sent. */
  async #putLarge(name: string, size: number, content: Content, part: number | null, call?: Call): Promise<number> {
    const upload = this.#uploadOf(size, part ?? size, content, call)
    if (part !== null) await this.upload(name, upload)
    else {
      const checksum = await checksumOfPart(upload.checksum, content, 0, size)
      const request = this.putRequest(name, bodyOf(upload, 0, size), checksum, call)
      const payloadHash = upload.signsPayload ? await payloadHashOf(content, 0, size, this.endpoint, call) : undefined
      await this.endpoint.request(payloadHash === undefined ? request : { ...request, payloadHash })
    }
    return size
  }

  #uploadOf(size: number, partBytes: number, content: Content, call?: Call): Upload {
    const concurrency = call?.options?.partConcurrency ?? this.options.partConcurrency ?? 1
    const { checksum } = this.layout
    const deadline = this.endpoint.deadline()
    const signsPayload = this.#signsPayload(call)
    return { size, partBytes, concurrency, content, checksum, signsPayload, buffers: this.#buffers, deadline, call }
  }

  #signsPayload(call?: Call): boolean {
    return call?.options?.signsPayload ?? this.options.signsPayload ?? false
  }

  /** Null if the object is sent in one request. */
  protected partSize(size: number, wanted: number | null, _call?: Call): number | null {
    return partSize(size, wanted, this.layout.parts)
  }

  protected putRequest(name: string, body: Buffer | BodyStream, extra: Header | null, call?: Call): HttpRequest {
    return {
      kind: 'put',
      method: 'PUT',
      path: this.pathOf(name),
      query: '',
      body,
      extra,
      payloadHash: this.#signsPayload(call) && Buffer.isBuffer(body) ? hash('sha256', body, 'hex') : undefined,
      headers: this.creating(call),
      creates: true,
      call,
    }
  }

  /** Returns the object's size; -1 if the storage doesn't tell it. */
  async stat(ref: ObjectRef, call?: Call): Promise<number> {
    const path = this.pathOf(ref.dir + ref.file)
    const headers = this.layout.readHeaders
    return sizeIn(await this.endpoint.request({ kind: 'head', method: 'HEAD', path, query: '', headers, call }))
  }

  /** Like `stat`, but throws if the storage doesn't tell the size. */
  async findSize(ref: ObjectRef): Promise<number> {
    const size = await this.stat(ref)
    if (size < 0) throw new IoError('STORE_REFUSED', 'the answer has no size')
    return size
  }

  protected deleteRequest({ name, id }: Version, call?: Call): HttpRequest {
    const query = id === undefined ? '' : `${this.layout.versionKey}=${encodePart(id)}`
    return { kind: 'delete', method: 'DELETE', path: this.pathOf(name), query, tolerates: isMissingObject, call }
  }

  /** Deletes an object. That also succeeds if it doesn't exist. */
  async remove(ref: ObjectRef, call?: Call): Promise<number> {
    const request = this.deleteRequest({ name: ref.dir + ref.file }, call)
    await this.endpoint.request(ref.size > CHUNK_BYTES ? { ...request, isLongCall: true } : request)
    return 0
  }

  // Small objects, such as locks and probes.

  /** Reads a small object. Null if it doesn't exist. */
  async read(name: string, call?: Call): Promise<Buffer | null> {
    const { answer, data } = await this.readWithAnswer(name, call)
    return answer.status === 404 ? null : data
  }

  async readWithAnswer(name: string, call?: Call): Promise<{ readonly answer: HttpResponse; readonly data: Buffer }> {
    const { readHeaders: headers, getQuery: query = '' } = this.layout
    const get = { kind: 'get', method: 'GET', path: this.pathOf(name), query, headers, call } as const
    const pieces: Buffer[] = []
    const onData = (data: Buffer): number => pieces.push(Buffer.from(data))
    const answer = await this.endpoint.request({ ...get, onData, tolerates: isMissingObject })
    return { answer, data: Buffer.concat(pieces) }
  }

  #smallPutRequest(name: string, body: Buffer, call?: Call): HttpRequest {
    return this.putRequest(name, body, checksumOfBuffer(this.layout.checksum, body), call)
  }

  /** Creates or replaces a small object. Returns the ID of its version, if the answer says that the bucket keeps versions. */
  async write(name: string, body: Buffer): Promise<string | undefined> {
    return versionIn(await this.endpoint.request(this.#smallPutRequest(name, body)))
  }

  // Writes for the stages that check what the storage returns: in parts, with a condition, or with a label.

  get usesParts(): boolean {
    return this.options.partBytes !== undefined
  }

  /** Like `write`, but in parts if the plan asks for that. It only succeeds if the storage has answered the last request. */
  async overwrite(name: string, body: Buffer): Promise<void> {
    const partBytes = partSize(body.length, this.options.partBytes ?? null, this.layout.parts)
    if (partBytes === null) return void (await this.write(name, body))
    await this.upload(name, this.#uploadOfBuffer(body, partBytes))
  }

  #uploadOfBuffer(body: Buffer, partBytes: number, call?: Call): Upload {
    const slice = (offset: number, length: number): Buffer => body.subarray(offset, offset + length)
    const crcOfPages: Content['crcOfPages'] = (offset, length, crc) =>
      length === 0 ? crc : crc32(slice(offset, length), crc)
    return { ...this.#uploadOf(body.length, partBytes, { slice, crcOfPages }, call), needsAnswer: true }
  }

  /** Puts a small object if the precondition holds; without one, always. The caller judges the answers that it `tolerates`. */
  writeIf(name: string, body: Buffer, expected: Precondition | undefined, tolerates: Tolerates): Promise<HttpResponse> {
    const request = { ...this.#smallPutRequest(name, body), tolerates }
    return this.endpoint.request(expected === undefined ? request : this.withCondition(request, expected))
  }

  /** Like `writeIf`, as an upload of one part. `send` gets the last request, which has the condition. Not for Google. */
  uploadIf(name: string, body: Buffer, expected: Precondition, send: NonNullable<Upload['complete']>): Promise<void> {
    const complete: typeof send = (request) => send(this.withCondition(request, expected))
    return this.upload(name, { ...this.#uploadOfBuffer(body, body.length), complete })
  }

  /** Puts an object with `label` as its metadata, in parts if there are `partBytes`. Returns the last answer; null for Google's parts. */
  async writeLabelled(
    name: string,
    body: Buffer,
    { label, partBytes, tolerates }: Labelled,
  ): Promise<HttpResponse | null> {
    // Headers are kept for each object of options.
    const options = this.#optionsByLabel.getOrInsert(label, { headers: { [this.labelHeader]: label } })
    const call = { options, sentAt: 0, firstByteAt: 0 }
    if (partBytes === null) {
      return await this.endpoint.request({ ...this.#smallPutRequest(name, body, call), tolerates })
    }

    let answer: HttpResponse | null = null
    const complete = async (request: HttpRequest): Promise<HttpResponse> => {
      answer = await this.endpoint.request(request)
      return answer
    }
    await this.upload(name, { ...this.#uploadOfBuffer(body, partBytes, call), complete })
    return answer
  }

  /** The header in the answer to a get that has the label of `writeLabelled`. */
  readonly labelHeader: string = 'x-amz-meta-paceline'

  protected withCondition(request: HttpRequest, expected: Precondition): HttpRequest {
    const condition: Header = expected === null ? ['if-none-match', '*'] : ['if-match', expected]
    return { ...request, headers: [...(request.headers ?? []), condition] }
  }

  /** The header in the answer to a get whose value is a `Precondition`. */
  readonly versionHeader: string = 'etag'

  // Deleting one small object without a trace. `erase` does it all; the others are its steps.

  /**
   * Deletes an object with its versions. `id`: what `write` has returned; that version needs no right to list versions. Throws if the
   * object stays. Returns the error if only a version stays, else null.
   */
  async erase(name: string, id?: string): Promise<IoError | null> {
    return await this.eraseVersions(name, id, await this.deleteOne(name))
  }

  /** Sends one delete, and returns its answer. A bucket with versions keeps the object's old ones. */
  deleteOne(name: string, alsoTolerates?: Tolerates): Promise<HttpResponse> {
    const tolerates: Tolerates = (status, code) =>
      isMissingObject(status, code) || alsoTolerates?.(status, code) === true
    return this.endpoint.request({ ...this.deleteRequest({ name }), tolerates })
  }

  /** The second half of `erase`. `answer`: to the delete of the object. */
  protected async eraseVersions(name: string, id: string | undefined, answer: HttpResponse): Promise<IoError | null> {
    try {
      // The delete marker goes last, so that it hides a version that has to stay.
      if (id !== undefined) for (const one of [id, versionIn(answer)]) await this.removeVersion(name, one)
      const removed = (await this.mayKeepVersions(answer)) ? await this.removeOld(name) : 0
      // With suspended versions, a put gets no ID, but a delete still leaves a marker.
      if (id === undefined && removed === 0 && hasLeftNullMarker(answer)) await this.removeVersion(name, 'null')
      return null
    } catch (error) {
      if (error instanceof IoError) return error
      throw error
    }
  }

  /** Deletes one version; does nothing without an ID. Storage without versions may give IDs all the same, and refuse them with 501. */
  async removeVersion(name: string, id: string | undefined): Promise<void> {
    const tolerates: Tolerates = (status, code) => status === 501 || isMissingObject(status, code)
    if (id !== undefined) await this.endpoint.request({ ...this.deleteRequest({ name, id }), tolerates })
  }

  /** Tells from the answer to a delete whether it is worth looking for old versions. */
  protected mayKeepVersions(_answer: HttpResponse): boolean | Promise<boolean> {
    return true
  }

  /** Deletes the old versions of one object, and returns their number: 0 if they can't be listed. Throws if one stays. */
  async removeOld(name: string): Promise<number> {
    const old: Version[] = []
    try {
      for await (const page of this.hidden({ start: name, hasObject: (path) => path === name })) old.push(...page)
    } catch {
      return 0
    }
    const [error] = (await this.#removeAll(old)).values()
    if (error !== undefined) throw error
    return old.length
  }

  // Deleting many objects, mostly in a cleanup. For `removeHidden` and `removeBase`, see `Store`.

  async removeHidden(owned: Owned): Promise<void> {
    const errors: unknown[] = []
    for await (const versions of this.hidden(owned)) {
      const [error] = (await this.#removeAll(versions)).values()
      if (error !== undefined) errors.push(error)
    }
    if (errors.length > 0) throw errors[0]
  }

  async removeBase(_levels: number): Promise<void> {}

  /** Deletes objects in batches, and returns what couldn't be deleted. A cleanup (see `isCleanup`) also deletes their versions on S3. */
  removeMany(paths: readonly string[], call?: Call): Promise<Failures> {
    return this.#removeAll(
      paths.map((name) => ({ name })),
      call,
    )
  }

  async #removeAll(versions: readonly Version[], call?: Call): Promise<Failures> {
    const failures: Failures = new Map()
    const { batchMax } = this.layout
    for (let at = 0; at < versions.length; at += batchMax) {
      const some = versions.slice(at, at + batchMax)
      const needsVersions = isCleanup(call) && some.every(({ id }) => id === undefined)
      const batch = needsVersions ? await this.withVersions(some) : some
      const failed = await removePersistently(this.endpoint, batch, (left) => this.removeBatch(left, call)).catch(
        (error) => {
          // A workload measures batches, so it gets no single deletes in their place.
          if (!isCleanup(call) || !refusesBatch(error)) throw error
          return this.removeEach(batch)
        },
      )
      for (const [name, error] of failed) failures.set(name, error)
    }
    return failures
  }

  /** What a cleanup deletes for these objects. */
  protected async withVersions(objects: readonly Version[]): Promise<readonly Version[]> {
    return objects
  }

  /** Sends one request for each, where a batch isn't possible. */
  protected async removeEach(versions: readonly Version[]): Promise<Failures> {
    const failures: Failures = new Map()
    for (const [at, version] of versions.entries()) {
      if (at === TRIED_MAX && failures.size === at) throw failures.values().next().value
      await this.endpoint.request(this.deleteRequest(version)).catch((error) => failures.set(version.name, error))
    }
    return failures
  }

  // Listings.

  #list(dir: string, changes: Partial<Listing>): AsyncIterable<ListedPage> {
    const usual = {
      hasVersions: false,
      entriesMax: S3_PAGE_ENTRIES,
      deadline: this.endpoint.deadline(),
      call: undefined,
    }
    return this.pages({ prefix: this.layout.prefix + dir, ...usual, ...changes })
  }

  /** Counts the objects in the folder `dir` ('' or with a slash at its end) and its subfolders, or all their versions. */
  async list(dir: string, hasVersions = false, call?: Call): Promise<number> {
    const entriesMax = call?.options?.pageSize ?? S3_PAGE_ENTRIES
    let objects = 0
    for await (const { names } of this.#list(dir, { hasVersions, entriesMax, call })) {
      for (const name of names) if (!isMark(name)) objects++
    }
    return objects
  }

  /** Checks whether listing is allowed, by asking for one entry. */
  async glance(): Promise<void> {
    for await (const _ of this.#list('', { entriesMax: 1, isGlance: true })) return
  }

  /** Lists objects page by page, however long that takes. Pages may be empty, or too long to be spread into arguments. */
  async *entries({ start, after, ...rest }: ListQuery): AsyncIterable<ListedPage> {
    const { prefix } = this.layout
    checkPath(`/${start.slice(0, start.lastIndexOf('/') + 1)}`)

    const listing = { ...rest, after: after && prefix + after, deadline: Number.POSITIVE_INFINITY }
    for await (const page of this.#list(start, listing)) yield pageBelow(prefix, page)
  }

  async *walk(start: string): AsyncIterable<readonly string[]> {
    for await (const { names } of this.entries({ start })) if (names.length > 0) yield names
  }

  describe(ref: ObjectRef): string {
    return this.base + ref.dir + ref.file
  }
}

function endsEarly(end: number, size: number): IoError {
  return new IoError('TRUNCATED', `ends after ${end} of ${size} bytes`, { errorClass: 'wrong_data' })
}

/** S3 calls the one version of a bucket without versions `null`. Google gives an ID in any bucket, so its IDs tell nothing. */
function versionIn({ headers }: HttpResponse): string | undefined {
  const id = headers['x-amz-version-id'] ?? headers['x-ms-version-id']
  return typeof id === 'string' && id !== '' && id !== 'null' ? id : undefined
}

function hasLeftNullMarker(answer: HttpResponse): boolean {
  return answer.headers['x-amz-delete-marker'] === 'true' && versionIn(answer) === undefined
}

function checkName(name: string): string {
  if (name === '' || name.endsWith('/')) throw new IoError('BAD_WORK', 'the object has no name')
  return name
}
