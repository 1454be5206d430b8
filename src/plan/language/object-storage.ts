/** The keys about requests to object storage. */

import { z } from 'zod'
import { type Feature, listSchemes, type ServiceTraits, schemesWith, serviceOf } from '../../shared/schemes.ts'
import type { OpOptions, StoreOptions } from '../../work/store-options.ts'
import { faultOfInterfaces } from './interface-names.ts'
import { count, flag, oneOf, size, text } from './schema-values.ts'
import type { Path } from './schema-walk.ts'
import type { PlanSource } from './source.ts'

const entriesMax = 50
/** `verify` needs the first line of an object in one piece. */
const rangeBytesMin = 64

/** The client sets these itself. Some would lead a request to objects that a node doesn't allow, or put a secret into the results. */
const reserved =
  /^(host|authorization|connection|keep-alive|upgrade|expect|transfer-encoding|content-(length|md5|range)|(x-\w+-)?(date|range|version))$|-(copy|rename)-source|-override$|^x-http-method|^x-amz-(checksum-crc32|checksum-algorithm|content-sha256|security-token)$|-(customer|encryption)-key$/i

const ascii = (what: string) =>
  text(what, 2048).refine((value) => /^[ -~]*$/.test(value), 'must have only ASCII characters')
const isFew = (entries: object): boolean => Object.keys(entries).length <= entriesMax
const tooMany = `must have at most ${entriesMax} entries`

const headerName = z
  .string()
  .regex(/^[\w-]{1,200}$/, 'must be the name of a header, such as x-amz-meta-team')
  .refine((name) => !reserved.test(name), 'must not be a header that Paceline sets itself, or that contains a key')

/** Of the plan, and of single ops. */
export const requestKeys = {
  part_size: size(1)
    .optional()
    .describe(
      'Object storage: part size for multipart uploads, which all objects above this size use. Set on a get, it splits each read into ranges of this size.',
    ),
  part_concurrency: count(1, 256)
    .optional()
    .describe('Number of parts of one upload, or ranges of one get, that are transferred in parallel. Default: 1.'),
  sign_payload: flag()
    .optional()
    .describe('S3: sign puts with the SHA-256 of their contents, which the server then computes too. Default: false.'),
  storage_class: ascii('a storage class')
    .optional()
    .describe('Storage class of new objects; on Azure, their access tier.'),
  tags: z
    .record(z.string().min(1).max(128), text('a text', 256))
    .refine(isFew, tooMany)
    .optional()
    .describe('Tags for new objects and for the tag operation (S3, Azure).'),
  headers: z
    .record(headerName, ascii('a text'))
    .refine(isFew, tooMany)
    .optional()
    .describe('Additional HTTP headers for requests to object storage.'),
}

const profileName = text('the name of a profile', 200).refine((name) => name.trim() !== '', 'must not be empty')

/** Only names: a plan is sent to other hosts and kept with the results. */
export const profiles = z
  .array(profileName, {
    error: 'must be a list of profiles in ~/.aws, such as [alice]. Keys never go into a plan',
  })
  .min(1, 'must have at least 1 profile')
  .max(1000, 'has more than 1000 profiles')

export const interfaceNames = z
  .array(text('the name of a network interface'), {
    error: 'must be a list of network interfaces, such as [eth0, eth1]',
  })
  .superRefine((names, context) => {
    const message = faultOfInterfaces(names)
    if (message !== null) context.addIssue({ code: 'custom', message })
  })

export const storeKeys = {
  ...requestKeys,
  credentials: profiles
    .optional()
    .describe("Names of profiles in each agent's ~/.aws. The lanes use them round robin."),
  addressing: oneOf(['path', 'virtual_host'])
    .optional()
    .describe("S3: path-style or virtual-hosted URLs. Default: the AWS profile's setting, or else path."),
  create_bucket: flag().prefault(false).describe("Create missing buckets and containers. Cleanups don't delete them."),
  versioning: flag().prefault(false).describe('Enable versioning in buckets that create_bucket creates (S3, Google).'),
  encryption: oneOf(['sse-s3', 'sse-kms', 'sse-c'])
    .optional()
    .describe('S3: server-side encryption. For sse-c, agents read the key from PACELINE_SSE_C_KEY.'),
  kms_key_id: ascii('the ID of a key').optional().describe("The key for sse-kms. Default: the server's own."),
}

/** Undefined if nothing has a value. */
function defined<T extends object>(values: T): T | undefined {
  const entries = Object.entries(values).filter(([, value]) => value !== undefined)
  return entries.length === 0 ? undefined : (Object.fromEntries(entries) as T)
}

/** Returns the traits of each object storage service that the plan uses: S3, Azure or Google. */
export function servicesIn(source: PlanSource): ServiceTraits[] {
  return schemesWith('objects').flatMap((start) => (source.mentions(start) ? (serviceOf(start) ?? []) : []))
}

/** Adds a notice at `path` for each object storage service of the plan that has a known caveat about this feature. */
export function noteCaveat(source: PlanSource, path: Path, about: 'versioning' | 'rewrites'): void {
  for (const caveat of servicesIn(source).flatMap(({ caveats }) => caveats[about] ?? []))
    source.notice(path, `: ${caveat}`)
}

/** Says which of these keys do nothing, because the plan has no storage that uses them. */
function noteOthers(source: PlanSource, path: Path, keys: readonly string[], needs: Feature | 'objects'): void {
  const schemes = schemesWith(needs)
  if (schemes.some((scheme) => source.mentions(scheme))) return
  for (const key of keys)
    if (source.has([...path, key])) source.noEffect([...path, key], `has no effect: it is for ${schemes.join(', ')}`)
}

/**
 * Reports a problem if the storage of a workload entry or object set has no credential profiles, so that all tenants would be the same
 * user. Call it only if that has its own `credentials`. `uri`: its location; null if that depends on the endpoints.
 */
export function checkTenant(source: PlanSource, path: Path, uri: string | null): void {
  const schemes = [...schemesWith('profiles'), ...schemesWith('nothing')]
  if (schemes.some((scheme) => (uri === null ? source.mentions(scheme) : uri.startsWith(scheme)))) return

  const advice = 'Elsewhere, start an agent as each user, and give each entry its agents'
  source.problem([...path, 'credentials'], `needs ${listSchemes('profiles')}. ${advice}`)
}

/** The starts of URIs at which an entry may work. `uri`: null if that depends on the endpoints. */
function schemesAt(source: PlanSource, uri: string | null): string[] {
  return schemesWith().filter((scheme) => (uri === null ? source.mentions(scheme) : uri.startsWith(scheme)))
}

/** Refuses a key that changes the load, if one of the storages couldn't do what it says. */
function demand(source: PlanSource, key: Path, used: readonly string[], needs: Feature | 'objects', advice = ''): void {
  if (used.length > 0 && used.every((scheme) => schemesWith(needs).includes(scheme))) return

  source.problem(key, `needs ${listSchemes(needs)}${advice}`)
}

type WrittenRequests = z.output<z.ZodObject<typeof requestKeys>>

interface WrittenEntry extends WrittenRequests {
  readonly op: string
  readonly page_size?: number | undefined
  readonly range_size?: number | undefined
}

/**
 * Returns the options for object storage requests that one workload entry sets, or undefined if it sets none. Reports those that its
 * storage can't follow. `uri`: where the entry works; null if that depends on the endpoints.
 */
export function entryOptionsOf(
  source: PlanSource,
  written: WrittenEntry,
  path: Path,
  uri: string | null,
): OpOptions | undefined {
  const { op, sign_payload, page_size } = written
  const used = schemesAt(source, uri)

  if (op === 'get') checkRanges(source, written, path, used)
  else checkUploads(source, written, path)
  if (op === 'put' && sign_payload === true) demand(source, [...path, 'sign_payload'], used, 'signedPayloads')

  const pageSize = op === 'list' || op === 'versions' ? page_size : undefined
  if (pageSize !== undefined) checkPageSize(source, pageSize, [...path, 'page_size'], used)
  return defined<OpOptions>({ ...opOptionsOf(source, written, path), pageSize })
}

function checkRanges(source: PlanSource, written: WrittenEntry, path: Path, used: readonly string[]): void {
  const { part_size, part_concurrency, range_size } = written
  if (part_size === undefined) {
    if (part_concurrency === undefined) return
    source.refuse([...path, 'part_concurrency'], 'has no effect: a get needs a part_size in its own entry')
    return
  }

  const key = [...path, 'part_size']
  demand(source, key, used, 'objects', '; on files, block_size sets the bytes of each call')
  if (part_size < rangeBytesMin) source.problem(key, `must be at least ${rangeBytesMin} bytes, such as 8MiB`)
  if (range_size !== undefined) source.problem(key, 'reads the whole object, but range_size only one range: keep one')
}

function checkPageSize(source: PlanSource, names: number, key: Path, used: readonly string[]): void {
  demand(source, key, used, 'objects')

  const strict = used.flatMap((scheme) => serviceOf(scheme) ?? []).find(({ pageSizeMax }) => names > pageSizeMax)
  if (strict !== undefined)
    source.problem(key, `must be at most ${strict.pageSizeMax}: ${strict.name} sends no longer pages`)
}

/**
 * Checks the keys for multipart uploads. Reports a problem if `part_size` is too small for a service of the plan, and a notice for
 * `part_concurrency` without any `part_size`.
 */
export function checkUploads(source: PlanSource, { part_size, part_concurrency }: WrittenRequests, path: Path): void {
  const strict = servicesIn(source).find(({ partBytesMin }) => part_size !== undefined && part_size < partBytesMin)
  if (strict !== undefined) {
    const { partBytesMin: bytes, name } = strict
    const least = bytes < 2 ** 20 ? `${bytes / 1024}KiB` : `${bytes / 2 ** 20}MiB`
    source.problem([...path, 'part_size'], `must be at least ${least}: ${name} accepts no smaller parts`)
  }
  if (part_concurrency !== undefined && !source.mentions('part_size')) {
    source.notice([...path, 'part_concurrency'], 'only affects very large objects: add part_size')
  }
}

function opOptionsOf(source: PlanSource, written: WrittenRequests, path: Path): OpOptions | undefined {
  const { part_concurrency, sign_payload, storage_class, tags, headers } = written
  noteOthers(source, path, ['storage_class', 'headers'], 'objects')
  noteOthers(source, path, ['tags'], 'tags')
  const entries = headers && Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value.trim()])
  return defined({
    partConcurrency: part_concurrency,
    signsPayload: sign_payload,
    storageClass: storage_class?.trim(),
    tags,
    headers: entries && Object.fromEntries(entries),
  })
}

/** Returns the plan's top-level settings for object storage, or undefined if it has none. Reports those that conflict or have no effect. */
export function storeOptionsOf(
  source: PlanSource,
  written: z.output<z.ZodObject<typeof storeKeys>> & Pick<StoreOptions, 'checksum'>,
): StoreOptions | undefined {
  const { credentials, addressing, create_bucket, versioning, encryption, kms_key_id, part_size, checksum } = written
  if (kms_key_id !== undefined && encryption !== 'sse-kms') source.problem(['kms_key_id'], 'needs encryption: sse-kms')
  if (versioning && !create_bucket)
    source.problem(['versioning'], 'needs create_bucket: true; existing buckets stay as they are')
  noteOthers(source, [], ['credentials', 'addressing'], 'profiles')
  noteOthers(source, [], ['versioning'], 'versioning')
  if (versioning) noteCaveat(source, ['versioning'], 'versioning')
  noteOthers(source, [], ['encryption'], 'encryption')
  checkUploads(source, written, [])
  if (written.sign_payload === true) {
    const services = schemesWith('objects').filter((scheme) => source.mentions(scheme))
    demand(source, ['sign_payload'], services, 'signedPayloads', ', and no other object storage')
  }
  const createBucket = !create_bucket ? undefined : versioning ? 'versioned' : 'plain'
  return defined<StoreOptions>({
    ...opOptionsOf(source, written, []),
    credentials,
    addressing,
    createBucket,
    encryption,
    kmsKeyId: kms_key_id,
    partBytes: part_size,
    checksum,
  })
}
