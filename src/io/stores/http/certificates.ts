/** Which certificates a connection accepts, and what to do about one that it has refused. */

import { readdirSync, readFileSync } from 'node:fs'
import tls from 'node:tls'
import { codeOf, IoError, messageOf, orElse } from '../../../shared/io-errors.ts'
import { secureContext } from './ciphers.ts'
import { Variables } from './variables.ts'

export interface Trust {
  /** Certificates to trust, a file (PEM); null: those of the runtime and of the system. Only read for `https:` endpoints. */
  readonly caFile: string | null
  /** The variable that names such a file, for messages. Default: the variable of the runtime. */
  readonly caVariable?: string
  /** `--insecure`: every certificate is accepted. */
  readonly insecure?: boolean
}

/** For `tls.connect`. */
export interface TlsOptions {
  readonly ca?: string[]
  readonly secureContext: tls.SecureContext
  readonly rejectUnauthorized?: false
}

const IS_DENO = 'Deno' in globalThis

/** By the certificates to trust. A context takes longer to build than many handshakes, so a thread keeps it. */
const built = new Map<string, TlsOptions>()

/**
 * Returns the TLS options that trust the certificates in `caFile`, or the usual ones without it, or any with `insecure`. Building them is
 * slow, so call it before the measured time. Throws IoError BAD_URI if the file can't be read.
 */
export function tlsOptionsFor({ caFile, insecure }: Trust): TlsOptions {
  if (insecure === true) return { rejectUnauthorized: false, secureContext: secureContext() }
  return caFile === null ? tlsOptionsAdding(null) : keptOptions([readBundle(caFile)], false)
}

/** Returns TLS options that trust the usual certificates, and those in this file. */
export function tlsOptionsAdding(file: string | null): TlsOptions {
  const ca = orElse(() => usualCertificates(file), [])
  return keptOptions(ca, file === null)
}

function keptOptions(ca: string[], isUsual: boolean): TlsOptions {
  const key = ca.join('')
  return built.getOrInsertComputed(key, () => optionsWith(ca, isUsual))
}

function optionsWith(ca: string[], isUsual: boolean): TlsOptions {
  if (ca.length === 0) return { secureContext: secureContext() }
  // Deno parses `ca` for each connection, which takes 20 ms for a system's list. It parses its default list only once.
  const isDefault = IS_DENO && isUsual && orElse(() => tls.setDefaultCACertificates(ca) === undefined, false)
  return isDefault ? { secureContext: secureContext() } : { ca, secureContext: secureContext({ ca }) }
}

/** Leaves out files that can't be read: a server that needs them gets an error with advice. Throws if Deno hides its own list. */
function usualCertificates(added: string | null): string[] {
  const env = new Variables(process.env)
  const inFolders = (env.get('SSL_CERT_DIR')?.split(':') ?? [])
    .flatMap((folder) => orElse(() => readdirSync(folder), []).map((name) => `${folder}/${name}`))
    // OpenSSL only reads the files that are named after a hash.
    .filter((file) => /\/[\da-f]{8}\.\d+$/.test(file))
  const files = [added, env.get('SSL_CERT_FILE'), env.get(RUNTIME_VARIABLE), ...inFolders].filter(
    (file) => file !== null,
  )
  const texts = [
    ...tls.getCACertificates('default'),
    ...orElse(() => tls.getCACertificates('system'), []),
    ...files.map((file) => orElse(() => readFileSync(file, 'utf8'), '')),
  ]
  const all = texts.join('').match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
  // Most are in several lists, with lines of different lengths.
  return [...new Map(all.map((one) => [one.replace(/\s/g, ''), `${one}\n`])).values()]
}

function readBundle(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch (error) {
    throw new IoError(
      'BAD_URI',
      `Cannot read the certificates that AWS_CA_BUNDLE or ca_bundle names: ${messageOf(error)}`,
    )
  }
}

const RUNTIME_VARIABLE = IS_DENO ? 'DENO_CERT' : 'NODE_EXTRA_CA_CERTS'

/** The codes of OpenSSL and the words of Deno's TLS library, what they mean, and what helps. Null: trusting the certificate helps. */
const REFUSALS: readonly (readonly [pattern: RegExp, what: string, advice: string | null])[] = [
  [/CERT_HAS_EXPIRED|certificate: (certificate )?expired/i, 'has expired', "Renew it, or set this machine's clock"],
  [/CERT_NOT_YET_VALID|certificate: .*not ?valid ?yet/i, 'is not valid yet', 'Set the clocks of both machines'],
  [
    /ERR_TLS_CERT_ALTNAME_INVALID|HOSTNAME_MISMATCH|certificate: .*not ?valid ?for ?name/i,
    'is for another host',
    'Use a name or address that the certificate lists (with addressing: virtual_host, it must cover the bucket too)',
  ],
  [/DEPTH_ZERO_SELF_SIGNED_CERT|CaUsedAsEndEntity/, 'is self-signed', null],
  [
    /SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_GET_ISSUER_CERT|UNABLE_TO_VERIFY_LEAF_SIGNATURE|CERT_UNTRUSTED|UnknownIssuer/,
    'is from an unknown CA',
    null,
  ],
  [
    /^(CERT_|INVALID_CA|INVALID_PURPOSE|PATH_LENGTH_EXCEEDED|ERROR_IN_CERT_)|invalid peer certificate/,
    'is invalid',
    'Replace it',
  ],
]

/** In `cause.code` of the error for a refused certificate. */
export const BAD_CERTIFICATE = 'BAD_CERTIFICATE'

/** Turns a TLS error about the server's certificate into an IoError with advice. Null if `error` isn't about the certificate. */
export function certificateError(error: unknown, trust?: Trust): IoError | null {
  const why = whyRefused(error, trust)
  if (why === null) return null
  const message = `${why}; or skip the check with --insecure`
  return new IoError('CONNECTION_LOST', message, { cause: { code: BAD_CERTIFICATE }, errorClass: 'unreachable' })
}

/** What is wrong with the server's certificate, and what helps. Null if `error` isn't about it. */
export function whyRefused(error: unknown, trust: Trust = { caFile: null }): string | null {
  const code = codeOf(error)
  const refusal = REFUSALS.find(([pattern]) => pattern.test(`${code} ${messageOf(error)}`))
  if (refusal === undefined) return null
  const [, what, advice] = refusal
  return `the server's certificate ${what}${code === '' ? '' : ` (${code})`}. ${advice ?? howToTrust(trust)}`
}

function howToTrust({ caFile, caVariable }: Trust): string {
  const env = new Variables(process.env)
  const added = caFile === null ? env.get('SSL_CERT_FILE') : null
  const file = caFile ?? added ?? env.get(RUNTIME_VARIABLE)
  // SSL_CERT_FILE works for every store and runtime, unless `caFile` has replaced the usual certificates.
  const advice = `Set ${(caFile !== null && caVariable) || 'SSL_CERT_FILE'} to a PEM file with`
  if (added !== null && orElse(() => readFileSync(added), null) === null)
    return `Cannot read ${added}, which SSL_CERT_FILE names. Correct that path`
  return file === null
    ? `${advice} that certificate or its CA`
    : `${file} lacks that certificate or its CA, or is not in PEM format. ${advice} one of them`
}
