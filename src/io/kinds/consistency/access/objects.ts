/** The calls on object storage. Only an answer that has one meaning is `lost`, `missing` or `refused`. */

import { causeCodeOf } from '../../../../shared/io-errors.ts'
import { supports } from '../../../../shared/schemes.ts'
import type { Facts } from '../../../../work/kinds/consistency/topic.ts'
import { listObjects, type Permit, removeObjects, untilPermitted } from '../../../engine/targets/permit.ts'
import { openMeasuredRemote } from '../../../engine/tasks/measured-remote.ts'
import type { HttpResponse } from '../../../stores/http/operation.ts'
import { provideBucket } from '../../../stores/http/probe.ts'
import type { HttpStore } from '../../../stores/http/store.ts'
import { childOfRoot, parseFault } from '../../../stores/http/xml.ts'
import { serversOf, settingsFor } from '../../../stores/remote.ts'
import type { Store } from '../../../stores/types.ts'
import { now, sleep } from '../../../system/clock.ts'
import { checkAllowed } from '../../../system/containment.ts'
import { hostName } from '../../../system/environment.ts'
import { toBytes, toText } from '../long-contents.ts'
import { type Access, type AccessOptions, Deadlines, DONE, isKept, type Outcome, unknown } from './access.ts'

const ID_HEADERS = ['x-amz-request-id', 'x-ms-request-id', 'x-guploader-uploadid']
const ID_CHARS_MAX = 200
/** With status 400, these codes say that the server doesn't take the condition. */
const REFUSALS = ['NotImplemented', 'UnsupportedHeader', 'ConditionHeadersNotSupported', 'ExcessHeaderValues']
/** Two requests have met. At Azure, the winner of an upload in parts discards the blocks of the others. */
const CONFLICTS = ['ConditionalRequestConflict', 'OperationAborted', 'InvalidBlockList']
/** Uploads that begin together drift apart. So their last requests wait for a multiple of this time after their common start. */
const SLOT_MS = 50
/** S3 takes no smaller parts, except for the last one. */
const PART_BYTES = 5 * 2 ** 20
const TOO_MANY_REQUESTS = 429
/** A proxy may answer some of these reads, so one isn't enough to learn how the server reports a missing object. */
const PROBES = 12

/** What one server has shown about a 404 without an error code. */
interface Bare404 {
  /** The server has sent the code for a missing object, or a put has got a 404. So such answers come from something else. */
  isForeign: boolean
  isProbed: boolean
}

/**
 * Returns the access through which a consistency stage calls one endpoint of object storage, without retries. Throws IoError if the base
 * isn't allowed.
 */
export async function openObjects(options: AccessOptions): Promise<Access> {
  const { base, folder, timeoutMs, containment, endpoint } = options
  checkAllowed(base, containment)
  const [server] = await serversOf(base, endpoint, options.store)
  const remote = await openMeasuredRemote(await settingsFor([base], options, options.store), {
    timeoutMs,
    limits: { opTimeoutMs: timeoutMs },
    retries: false,
  })
  using opening = new DisposableStack()
  opening.defer(() => remote.close())
  const store = remote.open(base + folder)
  // The requests report a name without an address.
  await remote.lookUp()
  opening.move()

  const deadlines = new Deadlines(timeoutMs)
  const onlyFiles = async (): Promise<Outcome<never>> => ({ is: 'refused', reason: 'only file systems have this call' })
  const noVersion: Outcome = { is: 'refused', reason: `the answer to a get has no ${store.versionHeader}` }
  const bare: Bare404 = { isForeign: false, isProbed: false }
  const send = <Value>(name: string, contents: string, version: string | null | undefined, value: Value) =>
    deadlines.run(() =>
      put(store, name, contents, version, value).catch((error: unknown) => {
        // For a missing bucket, the cause has another code.
        bare.isForeign ||= causeCodeOf(error) === 'NOT_FOUND'
        throw error
      }),
    )
  const write: Access['write'] = (name, contents) => send(name, contents, undefined, null)
  return {
    endpoint: { base, host: hostName(), through: server?.url ?? '', fileSystem: '' },
    storage: 'objects',
    makeFolder: (name) =>
      deadlines.run(async () => {
        if (name === '' && options.store?.createBucket !== undefined) await provideBucket(store, () => {})
        return DONE
      }),
    create: (name, contents) => send(name, contents, null, { isWritten: true }),
    write,
    replace: write,
    putVersion: (...args) => deadlines.run(() => putVersion(store, ...args)),
    swap: async (name, version, contents) => (version === '' ? noVersion : await send(name, contents, version, null)),
    upload: async (name, version, contents, at = 0) => {
      if (!supports(base, 'conditionalParts'))
        return { is: 'refused', reason: "this service's multipart uploads take no conditions" }
      return version === '' ? noVersion : await deadlines.run(() => upload(store, name, contents, version, at))
    },
    read: (name) => deadlines.run(() => read(store, name, bare)),
    list: (name, wanted) => deadlines.run(() => list(store, name, wanted)),
    remove: (name) => deadlines.run(async () => outcomeOf(await store.deleteOne(name, isThrottled), null)),
    removeAll: (except, permit) => deadlines.run(() => removeAll(store, except, permit), { isLimited: false }),
    createFolder: onlyFiles,
    removeFolder: onlyFiles,
    append: onlyFiles,
    lock: onlyFiles,
    close() {
      deadlines.close()
      remote.close()
    },
  }
}

const faultIn = ({ text, headers }: HttpResponse): string => parseFault(text, headers).code

/** A proxy without a backend also answers 404, but it doesn't speak of an object. */
function saysMissing(answer: HttpResponse): boolean {
  return ['NoSuchKey', 'BlobNotFound'].includes(faultIn(answer)) || answer.text.includes('No such object')
}

/** Azure answers 409 if the name exists. Another 409 only says that two requests have met. */
const isLost = (status: number, code: string): boolean =>
  status === 412 || ['BlobAlreadyExists', 'PreconditionFailed'].includes(code)
const isConflict = (_status: number, code: string): boolean => CONFLICTS.includes(code)
const isThrottled = (status: number): boolean => status === TOO_MANY_REQUESTS
const isRefused = (status: number, code: string): boolean =>
  status === 501 || (status === 400 && REFUSALS.includes(code))

function idOf({ headers }: HttpResponse): { readonly requestId?: string } {
  const id = ID_HEADERS.map((name) => headers[name]).find((value) => typeof value === 'string')
  return id === undefined ? {} : { requestId: id.slice(0, ID_CHARS_MAX) }
}

function outcomeOf<Value>(answer: HttpResponse, value: Value): Outcome<Value> {
  const { status } = answer
  const id = idOf(answer)
  // S3 may send status 200 before it completes an upload, and then an error.
  if (status < 300 && !answer.text.includes('<Error>')) return { ...id, is: 'done', value }
  const code = faultIn(answer)
  if (isLost(status, code)) return { ...id, is: 'lost' }
  if (status === 404 && saysMissing(answer)) return { ...id, is: 'missing' }
  const reason = `the storage answered ${status} ${code}`.trimEnd()
  if (isConflict(status, code)) return { ...id, is: 'unknown', reason, isConflict: true }
  if (isThrottled(status)) return { ...id, is: 'unknown', reason, isThrottled: true }
  return { ...id, is: isRefused(status, code) ? 'refused' : 'unknown', reason }
}

/** The answers to a put that `outcomeOf` judges. `version`: see `writeIf`. */
function answersTo(version: string | null | undefined): (status: number, code: string) => boolean {
  const meanings = version === undefined ? [isThrottled] : [isThrottled, isLost, isConflict, isRefused]
  return (status, code) => meanings.some((is) => is(status, code)) || (typeof version === 'string' && status === 404)
}

async function put<Value>(
  store: HttpStore,
  name: string,
  contents: string,
  version: string | null | undefined,
  value: Value,
): Promise<Outcome<Value>> {
  return outcomeOf(await store.writeIf(name, toBytes(contents), version, answersTo(version)), value)
}

async function putVersion(
  store: HttpStore,
  name: string,
  contents: string,
  label: string,
  inParts: boolean,
): Promise<Outcome> {
  const body = toBytes(contents)
  const partBytes = inParts ? Math.min(PART_BYTES, body.length) : null
  const answer = await store.writeLabelled(name, body, { label, partBytes, tolerates: answersTo(undefined) })
  if (answer === null) return { ...DONE, facts: { label } }

  const etag = plainEtag(answer.headers.etag ?? childOfRoot(answer.text, 'ETag'))
  return { ...outcomeOf(answer, null), facts: { etag, label } }
}

/** Listings, gets and puts differ in their quotes. */
function plainEtag(value: unknown): string | undefined {
  return shortText(value)?.replace(/^W\/|"/g, '') || undefined
}

function shortText(value: unknown): string | undefined {
  return typeof value === 'string' ? value.slice(0, ID_CHARS_MAX) : undefined
}

async function upload(
  store: HttpStore,
  name: string,
  contents: string,
  version: string | null,
  at: number,
): Promise<Outcome> {
  let outcome: Outcome | undefined
  const uploaded = store.uploadIf(name, Buffer.from(contents, 'latin1'), version, async (request) => {
    if (at > 0) await sleep(SLOT_MS - ((now() - at) % SLOT_MS))
    const began = now()
    const answer = await store.endpoint.request({ ...request, tolerates: answersTo(version) })
    outcome = { ...outcomeOf(answer, null), span: [began, now()] }
    // The store then removes the part.
    if (outcome.is !== 'done') throw new Error('The upload was turned down')
    return answer
  })
  await uploaded.catch((error: unknown) => {
    if (outcome === undefined) throw error
  })
  return outcome ?? unknown('the upload was not completed')
}

async function read(store: HttpStore, name: string, bare: Bare404): ReturnType<Access['read']> {
  const get = async (key: string): ReturnType<HttpStore['readWithAnswer']> => {
    const got = await store.readWithAnswer(key)
    bare.isForeign ||= got.answer.status === 404 && saysMissing(got.answer)
    return got
  }
  let { answer, data } = await get(name)
  if (answer.status === 404 && !bare.isForeign) {
    for (let n = 0; n < PROBES && !bare.isProbed && !bare.isForeign; n++) await get(`${name}-never-written`)
    // If the storage is away, the listing fails too.
    await store.glance()
    bare.isProbed = true
    ;({ answer, data } = await get(name))
    if (answer.status === 404 && !bare.isForeign) return { ...idOf(answer), is: 'missing' }
  }
  const { status, headers } = answer
  const hasEnd = headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined
  // A server that dies in such an answer would seem to have half an object.
  if (status === 200 && !hasEnd) return unknown('the answer has no Content-Length, so it may be a part of the object')
  if (status < 300 && status !== 200) return unknown(`the answer (${status}) may be a part of the object`)

  const facts = { bytes: data.length, etag: plainEtag(headers.etag), label: shortText(headers[store.labelHeader]) }
  return {
    ...outcomeOf(answer, { contents: toText(data), version: String(headers[store.versionHeader] ?? '') }),
    facts,
  }
}

async function list(store: HttpStore, folder: string, wanted = ''): Promise<Outcome<string[]>> {
  const start = folder === '' || folder.endsWith('/') ? folder : `${folder}/`
  const names = new Set<string>()
  let facts: Facts | undefined
  for await (const page of store.entries({ start, hasSizes: true, hasEtags: true })) {
    for (const name of page.names) names.add(name.slice(start.length).replace(/\/.*/s, ''))

    const at = page.names.indexOf(start + wanted)
    if (at >= 0) facts = { bytes: page.sizes[at], etag: plainEtag(page.etags?.[at]) }
  }
  return { is: 'done', value: [...names], ...(facts && { facts }) }
}

async function removeAll(store: HttpStore, except: ReadonlySet<string>, permit?: Permit): Promise<Outcome<number>> {
  const hasObject = (name: string): boolean => !isKept(name, except)
  const names = (await listObjects(store, permit)).filter(hasObject)
  await removeObjects(store, names, permit)
  // Old versions and open uploads stay if the bucket or the credentials don't allow listing them.
  await (store as Store).abortUploads?.({ start: '', hasObject }).catch(() => {})
  await untilPermitted(permit)
  await store.removeHidden({ start: '', hasObject }).catch(() => {})
  return { is: 'done', value: names.length }
}
