/** Starts a local peer on Deno, which gives a child process no permissions. The peer gets those that this process has, and no more. */

import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Plan } from '../../../plan/mod.ts'
import { orElse } from '../../../shared/io-errors.ts'
import { localPath } from '../../../shared/schemes.ts'
import { keyPlaces, rendezvousDir, userFolderIn } from '../../../shared/system/user-folder.ts'
import { node, type Options } from '../../arguments/command-table.ts'

interface Question {
  readonly name: 'read' | 'write' | 'net' | 'env' | 'sys' | 'run' | 'ffi'
  readonly path?: string
  readonly host?: string
  readonly variable?: string
  readonly kind?: string
  readonly command?: string
}

declare const Deno: {
  readonly build: { readonly standalone?: boolean }
  readonly permissions: { querySync(question: Question): { readonly state: string; readonly partial?: boolean } }
}

const NAMES = ['read', 'write', 'net', 'env', 'sys', 'run', 'ffi'] as const

/** What `--vm-identity` uses. */
const VM_IDENTITY = {
  hosts: ['169.254.169.254', '169.254.170.2', '169.254.170.23', 'metadata.google.internal'],
  variables: [
    ...['SERVICE_ENDPOINT', 'SERVICE_ENDPOINT_MODE', 'DISABLED', 'V1_DISABLED'].map(
      (name) => `AWS_EC2_METADATA_${name}`,
    ),
    ...['AWS_CONTAINER_CREDENTIALS_FULL_URI', 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI'],
    ...['AWS_CONTAINER_AUTHORIZATION_TOKEN', 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE'],
    ...['AWS_WEB_IDENTITY_TOKEN_FILE', 'AWS_ROLE_ARN', 'AWS_ROLE_SESSION_NAME', 'AWS_ENDPOINT_URL_STS'],
    ...['AZURE_POD_IDENTITY_AUTHORITY_HOST', 'IDENTITY_ENDPOINT', 'IDENTITY_HEADER', 'MSI_ENDPOINT'],
    ...['AZURE_FEDERATED_TOKEN_FILE', 'AZURE_AUTHORITY_HOST', 'AZURE_TENANT_ID', 'AZURE_CLIENT_ID'],
    ...['GCE_METADATA_HOST', 'GCE_METADATA_ROOT', 'GCE_METADATA_IP'],
  ],
} as const

/** What a peer may ask for apart from folders. Deno can't list its permissions; it only answers questions. */
const ASKED: Readonly<Record<'net' | 'env' | 'sys' | 'run', readonly string[]>> = {
  net: ['127.0.0.1', '0.0.0.0', ...VM_IDENTITY.hosts],
  env: [
    ...node.flags.flatMap(({ env }) => env ?? []),
    ...['HOME', 'PATH', 'TMPDIR', 'NO_COLOR', 'FORCE_COLOR'],
    ...['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN', 'AWS_REGION', 'AWS_DEFAULT_REGION'],
    ...['AWS_PROFILE', 'AWS_ENDPOINT_URL', 'AWS_ENDPOINT_URL_S3', 'AWS_CA_BUNDLE', 'AWS_CONFIG_FILE'],
    ...['CONNECTION_STRING', 'ACCOUNT', 'KEY', 'ACCOUNT_KEY', 'SAS_TOKEN'].map((name) => `AZURE_STORAGE_${name}`),
    ...['AZURE_STORAGE_SERVICE_ENDPOINT', 'AZURE_STORAGE_ENDPOINT', 'GCS_ENDPOINT_URL', 'STORAGE_EMULATOR_HOST'],
    ...['GS_ACCESS_KEY_ID', 'GS_SECRET_ACCESS_KEY', 'GOOGLE_APPLICATION_CREDENTIALS', 'GOOGLE_CLOUD_PROJECT'],
    ...VM_IDENTITY.variables,
    ...['BOTO_CONFIG', 'PACELINE_SSE_C_KEY', 'SSL_CERT_FILE', 'SSL_CERT_DIR', 'DENO_CERT'],
    ...['https_proxy', 'HTTPS_PROXY', 'http_proxy', 'HTTP_PROXY', 'all_proxy', 'ALL_PROXY', 'no_proxy', 'NO_PROXY'],
    ...['AWS_SHARED_CREDENTIALS_FILE', 'OTEL_EXPORTER_OTLP_ENDPOINT', 'OTEL_EXPORTER_OTLP_TRACES_ENDPOINT'],
  ],
  sys: ['hostname', 'uid', 'gid', 'networkInterfaces', 'statfs', 'cpus', 'osRelease', 'systemMemoryInfo', 'loadavg'],
  run: ['sh', 'fio', 'mkfifo', 'ip'],
}
const DETAIL = { net: 'host', env: 'variable', sys: 'kind', run: 'command' } as const

/**
 * Returns the flags of `deno run` that give a local peer the permissions of this process, and no more. `folders`: the files and folders
 * that a peer uses.
 */
function ownPermissions(folders: readonly string[]): string[] {
  const has = (question: Question): boolean => Deno.permissions.querySync(question).state === 'granted'
  const partial = NAMES.filter((name) => !has({ name }))
  if (partial.length === 0) return ['-A']
  const flags = NAMES.filter((name) => !partial.includes(name)).map((name) => `--allow-${name}`)
  for (const name of partial) {
    if (name === 'ffi') continue
    const granted =
      name === 'read' || name === 'write'
        ? [...new Set(folders.filter((path) => hasWhole(name, path)).map((path) => widest(name, path)))]
        : ASKED[name].filter((value) => has({ name, [DETAIL[name]]: value }))
    if (granted.length > 0) flags.push(`--allow-${name}=${granted.join(',')}`)
  }
  // A variable that may not be read counts as missing, instead of ending the peer.
  return ['--no-prompt', ...flags, ...(partial.includes('env') ? ['--ignore-env'] : [])]
}

/** False if a part of the folder is denied: a peer wouldn't inherit that exception. */
function hasWhole(name: 'read' | 'write', path: string): boolean {
  const { state, partial } = Deno.permissions.querySync({ name, path })
  return state === 'granted' && partial !== true
}

/** The highest granted folder that contains `path`. A peer has to create and check the parents of its folders. */
function widest(name: 'read' | 'write', path: string): string {
  const parent = dirname(path)
  return parent !== path && hasWhole(name, parent) ? widest(name, parent) : path
}

/** Returns this program as a command line, with the permissions for these agents' places. `scratch`: the folder of their logs. */
export function programOnDeno(
  {
    names,
    plan,
    command: { secretFile },
  }: { readonly names: readonly string[]; readonly plan: Plan; readonly command: Options<'run'> },
  scratch: string,
): readonly [string, ...string[]] {
  // An executable made by `deno compile` contains its permissions.
  if (Deno.build.standalone === true) return [process.execPath]

  const place = (file: string) => fileURLToPath(new URL(file, import.meta.url))
  const storage = names
    .flatMap((name) => [...plan.targetsFor(name), ...plan.placesFor(name).map(({ uri }) => uri)])
    .map((uri) => localPath(uri) ?? uri)
    .filter((path) => path.startsWith('/'))
  const defaults = ['.', 'paceline', join(tmpdir(), 'paceline'), rendezvousDir(), tmpdir()].map((one) => resolve(one))
  const folders = [
    place('../../../../'),
    scratch,
    ...defaults,
    ...storage,
    ...(secretFile === null ? keyPlaces().filter(canHoldKey).slice(0, 1) : [secretFile]),
  ]
  // A package has no deno.json that tells Deno to use the dependencies that npm has installed.
  const main = import.meta.url.endsWith('.ts')
    ? [place('../../main.ts')]
    : ['--node-modules-dir=manual', place('../../main.js')]
  return [process.execPath, 'run', ...ownPermissions(folders), ...main]
}

function canHoldKey(place: string): boolean {
  return orElse(() => userFolderIn(place), null) !== null
}
