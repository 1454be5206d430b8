/** Checks what a program passes to `joinGroup`, and names the field that is wrong. */

import { hostname } from 'node:os'
import path from 'node:path'
import { barrierLimits, namePattern, type PlanSpec } from '../../barrier/mod.ts'
import { rendezvousDir } from '../../shared/system/user-folder.ts'
import { ownVersion } from '../../shared/system/version.ts'
import { toMultiaddr } from '../host-port.ts'
import { normalizeSecret } from '../transport/secret.ts'
import type { MeshOptions } from '../types.ts'
import { GroupError } from './errors.ts'
import type { GroupOptions } from './types.ts'

const OPTIONS = ['size', 'name', 'peers', 'listen', 'secret', 'policy', 'timeoutMs', 'joinTimeoutMs', 'signal']
const JOIN_TIMEOUT_MS = 60_000
/** How long a meeting waits for a majority that it can't reach. `timeoutMs` shortens that, but leaves time for an election. */
const PATIENCE_MS = 120_000
const PATIENCE_MS_MIN = 5000
/** A founder that hears nothing of the start for this long looks for a group again. */
const START_MS = 10_000
/** Longer timers fire at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

export interface Settings {
  readonly mesh: MeshOptions
  readonly size: number
  readonly joinTimeoutMs: number
  readonly policy: 'majority' | 'all_or_nothing'
}

/**
 * Checks the options of `joinGroup`, and returns the settings of the group's mesh, with defaults. `isOpen`: the group takes newcomers.
 * Throws `BAD_OPTION`.
 */
export function settingsOf(group: string, options: GroupOptions, isOpen: boolean): Settings {
  check(typeof options === 'object' && options !== null, 'options', options, 'an object such as { size: 3 }')
  const { size, joinTimeoutMs = JOIN_TIMEOUT_MS, timeoutMs, policy = 'majority' } = options
  const { name = defaultName(), peers = [], listen, secret, signal } = options
  for (const key of Object.keys(options)) check(OPTIONS.includes(key), 'an option', key, `one of ${OPTIONS.join(', ')}`)
  check(Array.isArray(peers), 'peers', peers, 'a list of addresses')
  check(signal === undefined || signal instanceof AbortSignal, 'signal', signal, 'an AbortSignal')
  const runId = `group-${group}`
  check(
    typeof group === 'string' && namePattern.test(runId),
    'the name of the group',
    group,
    'at most 58 letters, digits, ".", "_" or "-"',
  )
  check(
    typeof name === 'string' && namePattern.test(name),
    'name',
    name,
    '1 to 64 letters, digits, ".", "_" or "-" not starting with "." or "-"',
  )
  check(
    Number.isInteger(size) && size >= 1 && size <= barrierLimits.membersMax,
    'size',
    size,
    `a whole number from 1 to ${barrierLimits.membersMax}`,
  )
  check(policy === 'majority' || policy === 'all_or_nothing', 'policy', policy, '"majority" or "all_or_nothing"')
  checkTime('joinTimeoutMs', joinTimeoutMs)
  if (timeoutMs !== undefined) checkTime('timeoutMs', timeoutMs)
  const barrier = {
    policy,
    heartbeatIntervalMs: 1000,
    missedThreshold: 3,
    queryTimeoutMs: 1000,
    queryRetries: 2,
    barrierTimeoutMs: Math.max(timeoutMs ?? PATIENCE_MS, PATIENCE_MS_MIN),
    stragglerGraceMs: timeoutMs ?? PATIENCE_MS,
    untimed: timeoutMs === undefined,
  }
  const spec: PlanSpec = {
    submission: 'group',
    hash: 'group',
    yaml: '',
    stages: [{ barrierName: 'meeting', name: 'meeting', optional: false, barrier }],
    wanted: { kind: 'count', count: size },
    agentReadyTimeoutMs: START_MS,
    group: { size, isOpen },
  }
  return {
    size,
    joinTimeoutMs,
    policy,
    mesh: {
      runId,
      name,
      listen: listen === undefined ? [] : [addressOf('listen', listen)],
      join: peers.map((peer) => addressOf('peers', peer)),
      secret: secret === undefined ? null : keyOf(secret),
      mdns: false,
      rendezvousDir: path.join(rendezvousDir(), 'groups'),
      role: 'agent',
      version: ownVersion(),
      group: spec,
    },
  }
}

/** Throws a GroupError `BAD_OPTION`, "`field` must be `wanted`, not `value`", unless `isRight`. */
export function check(isRight: boolean, field: string, value: unknown, wanted: string): void {
  if (isRight) return
  const shown = typeof value === 'string' ? `"${value.slice(0, 80)}"` : String(value)
  throw new GroupError('BAD_OPTION', `${field} must be ${wanted}, not ${shown}`)
}

function checkTime(field: string, value: number): void {
  const isTime = typeof value === 'number' && value > 0 && value <= TIMEOUT_MS_MAX
  check(isTime, field, value, `a number of milliseconds from 1 to ${TIMEOUT_MS_MAX}`)
}

function defaultName(): string {
  return `${hostname()
    .replace(/[^A-Za-z0-9-]/g, '-')
    .replace(/^-+/, '')
    .slice(0, 50)}-${process.pid}`.replace(/^-/, '')
}

function addressOf(field: string, text: string): string {
  const address = typeof text === 'string' ? toMultiaddr(text) : null
  if (address === null) throw new GroupError('BAD_OPTION', `${field}: "${text}" is not an address like host1:4001`)
  return address
}

function keyOf(secret: string | Uint8Array): Uint8Array {
  try {
    return normalizeSecret(typeof secret === 'string' ? new TextEncoder().encode(secret) : secret)
  } catch (error) {
    throw new GroupError(
      'BAD_OPTION',
      'secret must be the content of a key file: make one with "paceline keygen FILE"',
      error,
    )
  }
}
