/** Endpoint, region and the like, from the same variables and files as AWS's own clients. */

import { IoError } from '../../../shared/io-errors.ts'
import { S3_ATTEMPTS_DEFAULT, S3_ATTEMPTS_MAX } from '../../../work/limits.ts'
import type { Checksum } from '../http/checksum.ts'
import type { Access } from '../http/endpoint.ts'
import type { Keeper } from '../http/kept-credentials.ts'
import { checkEndpoint } from '../http/keys.ts'
import type { Choice } from '../http/service.ts'
import { type Environment, Variables } from '../http/variables.ts'
import { findCredentials, findVmCredentials, type S3Credentials } from './credentials.ts'
import { Profile } from './profile.ts'

/** Plain data, which is only passed to lane threads. */
export interface S3Settings extends S3Connection, Access {
  /** For SSE-C, base64. */
  readonly customerKey: string | null
  readonly credentials: S3Credentials
}

export interface S3Connection extends Pick<Access, 'attempts' | 'caFile'> {
  /** `http://host:port`, maybe with a path; for targets that name no host. */
  readonly endpoint: string
  /** Nobody named an endpoint, so it is AWS. */
  readonly isAws: boolean
  readonly region: string
  /** The bucket is a part of the host's name instead of the path. */
  readonly isVirtual: boolean
  /** What puts are sent with. */
  readonly checksum: Checksum
}

type Values = Pick<Profile, 'get' | 'getForS3'>

const REGION_DEFAULT = 'us-east-1'

/**
 * Returns all that an S3 client needs: the connection settings, the credentials, and the key for SSE-C. Throws IoError NO_CREDENTIALS or
 * BAD_URI.
 */
export async function readS3Settings(choice: Choice, keeper: Keeper): Promise<S3Settings> {
  const connection = connectionFor(choice)
  const access = { ...choice, caFile: connection.caFile }
  const credentials = await keeper(() =>
    choice.vmIdentity === true && choice.profile === null
      ? findVmCredentials(process.env, access)
      : findCredentials(process.env, choice.profile, access),
  )
  const customerKey = choice.options.encryption === 'sse-c' ? readCustomerKey() : null
  return {
    ...connection,
    credentials,
    customerKey,
    expiresAt: credentials.expiresAt,
    isFromFile: credentials.isFromFile,
    caVariable: 'AWS_CA_BUNDLE',
    backoffMs: 100,
    throttledBackoffMs: 500,
  }
}

/** It isn't in the plan, because plans are sent to other hosts and kept with the results. */
function readCustomerKey(): string {
  const key = new Variables(process.env).get('PACELINE_SSE_C_KEY')?.trim() ?? ''
  if (/^[A-Za-z0-9+/]{43}=$/.test(key)) return key
  throw new IoError(
    'NO_CREDENTIALS',
    'encryption: sse-c needs 32 bytes as base64 in PACELINE_SSE_C_KEY: openssl rand -base64 32 makes some',
  )
}

/**
 * Returns the S3 connection settings from the environment and the profile, with the plan's checksum and addressing if it has them. Throws
 * IoError BAD_URI.
 */
export function connectionFor({ endpoint, profile, options }: Choice): S3Connection {
  const connection = readConnection(endpoint, process.env, profile)
  const { checksum = connection.checksum, addressing } = options
  return {
    ...connection,
    checksum,
    isVirtual: addressing === undefined ? connection.isVirtual : addressing === 'virtual_host',
  }
}

/**
 * Reads the S3 endpoint, region, addressing style and the like from the AWS variables and files. `endpoint`: from the command line, with
 * priority over everything else. Settings that the profile `name` lacks come from the usual one.
 */
export function readConnection(
  endpoint: string | null,
  environment: Environment,
  name: string | null = null,
): S3Connection {
  const env = new Variables(environment)
  const [own, usual] = [new Profile(env, name), new Profile(env)]
  const profile: Values = {
    get: (key) => own.get(key) ?? usual.get(key),
    getForS3: (key) => own.getForS3(key) ?? own.get(key) ?? usual.getForS3(key),
  }
  const region = env.get('AWS_REGION') ?? env.get('AWS_DEFAULT_REGION') ?? profile.get('region') ?? REGION_DEFAULT
  const named = endpoint ?? configuredEndpoint(env, profile)
  return {
    endpoint: checkEndpoint(named ?? awsEndpoint(region)),
    isAws: named === null,
    region,
    isVirtual: profile.get('s3.addressing_style') === 'virtual',
    attempts: readAttempts(env, profile),
    caFile: env.get('AWS_CA_BUNDLE') ?? profile.get('ca_bundle'),
    checksum: readChecksum(env, profile),
  }
}

/**
 * Domains of regions outside `amazonaws.com`, by the start of their names. AWS's own table is in a module that reads variables which
 * Deno may hide.
 */
const DOMAINS: Readonly<Record<string, string>> = {
  cn: 'amazonaws.com.cn',
  eusc: 'amazonaws.eu',
  'us-iso': 'c2s.ic.gov',
  'us-isob': 'sc2s.sgov.gov',
  'us-isof': 'csp.hci.ic.gov',
  'eu-isoe': 'cloud.adc-e.uk',
}

function awsEndpoint(region: string): string {
  const [, partition = ''] = /^(cn|eusc|(?:us|eu)-iso[a-z]?)-/.exec(region) ?? []
  return `https://s3.${region}.${DOMAINS[partition] ?? 'amazonaws.com'}`
}

function configuredEndpoint(env: Variables, profile: Values): string | null {
  // AWS's clients skip other values than these two.
  const choices = [env.get('AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'), profile.get('ignore_configured_endpoint_urls')]
  if (choices.find((choice) => choice === 'true' || choice === 'false') === 'true') return null
  const fromVariable = env.get('AWS_ENDPOINT_URL_S3') ?? env.get('AWS_ENDPOINT_URL')
  return fromVariable ?? profile.getForS3('endpoint_url') ?? profile.get('endpoint_url')
}

function readAttempts(env: Variables, profile: Values): number {
  const wanted = Number(env.get('AWS_MAX_ATTEMPTS') ?? profile.get('max_attempts') ?? S3_ATTEMPTS_DEFAULT)
  return Number.isInteger(wanted) && wanted >= 1 ? Math.min(wanted, S3_ATTEMPTS_MAX) : S3_ATTEMPTS_DEFAULT
}

/** AWS's clients have the same setting. S3 itself requires a checksum only for buckets with object locks. */
function readChecksum(env: Variables, profile: Values): Checksum {
  const wanted = env.get('AWS_REQUEST_CHECKSUM_CALCULATION') ?? profile.get('request_checksum_calculation')
  return wanted?.toLowerCase() === 'when_required' ? 'none' : 'crc32'
}
