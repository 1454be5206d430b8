/** `paceline meet`: a barrier for shell scripts. Each call founds a closed group, holds one meeting, and leaves. */

import { lookup } from 'node:dns/promises'
import { networkInterfaces } from 'node:os'
import { text } from 'node:stream/consumers'
import { someOf } from '../../barrier/mod.ts'
import { type Group, GroupError, type GroupErrorCode, joinClosedGroup, MeshError } from '../../mesh/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import { EXIT_INTERRUPTED, EXIT_TERMINATED } from '../../shared/exit-codes.ts'
import { unlessAborted } from '../../shared/system/at-most.ts'
import { printable } from '../../shared/width.ts'
import type { Options } from '../arguments/command-table.ts'
import { readSecret } from '../session/mesh-options.ts'
import { stoppedBy, takeStop } from '../session/stop.ts'
import { printJson } from '../terminal/json.ts'

const EXIT_OF_CODE: Readonly<Record<GroupErrorCode, number>> = {
  BAD_OPTION: 2,
  TOO_LARGE: 2,
  NAME_TAKEN: 2,
  MEMBER_LOST: 3,
  NO_MAJORITY: 3,
  NOT_ENOUGH_MEMBERS: 4,
  EXCLUDED: 5,
  OUT_OF_STEP: 1,
  LEFT: 1,
}

/** The longest timer, almost 25 days. */
const NO_TIMEOUT_MS = 2 ** 31 - 1

/**
 * Runs `paceline meet`, a barrier for shell scripts: waits until `--size` processes have joined the group, prints the data of all as JSON,
 * and returns the exit code.
 */
export async function meet(command: Options<'meet'>): Promise<number> {
  const stop = takeStop()
  try {
    const data = command.data === '-' ? await unlessAborted(stop.orderly, text(process.stdin)) : command.data
    return await unlessAborted(stop.atOnce, holdMeeting(command, data, stop.orderly))
  } catch (error) {
    if (stop.orderly.aborted) return stoppedBy(stop) === 'SIGINT' ? EXIT_INTERRUPTED : EXIT_TERMINATED
    if (!(error instanceof GroupError)) throw error
    throw new PacelineError(error.code, error.message, { exitCode: EXIT_OF_CODE[error.code], cause: error })
  }
}

async function holdMeeting(command: Options<'meet'>, data: string | null, signal: AbortSignal): Promise<number> {
  await using group = await join(command, data, signal)
  const meeting = await group.meet(data)
  if (meeting.members.length < command.size) {
    const problem = `Only ${someOf(meeting.members)} met, instead of ${command.size} processes`
    throw new GroupError('MEMBER_LOST', `${problem}: one was stopped, or has a smaller --size`)
  }
  printJson(Object.fromEntries(meeting.data))
  return 0
}

async function join(command: Options<'meet'>, data: string | null, signal: AbortSignal): Promise<Group> {
  const secret = (await readSecret(command.secretFile)) ?? undefined
  const options = {
    size: command.size,
    name: command.name ?? undefined,
    peers: command.peer,
    secret,
    policy: 'all_or_nothing',
    joinTimeoutMs: command.timeout ?? NO_TIMEOUT_MS,
    signal,
  } as const
  const onWaiting = (why: string): void => void process.stderr.write(`paceline: still waiting. ${printable(why)}\n`)
  const attempt = (listen?: string, listenLater?: string) =>
    joinClosedGroup(command.group, { ...options, listen }, { data, onWaiting, listenLater })
  if (command.listen !== null) return await attempt(command.listen)
  const wanted = await wantedAddress(command.peer, secret !== undefined)
  if (wanted === undefined) return await attempt()
  try {
    return await attempt(wanted.address)
  } catch (error) {
    if (!(error instanceof MeshError)) throw error
    // The process that has the port may be a member, which introduces this one, or the last barrier's, which is about to end.
    if (error.code === 'MESH_PORT_IN_USE') return await attempt(undefined, wanted.address)
    if (error.code === 'MESH_LISTEN' && !wanted.isNamed) return await attempt()
    throw error
  }
}

interface Wanted {
  readonly address: string
  /** A --peer names this host, so the others depend on this address. */
  readonly isNamed: boolean
}

/**
 * Where to listen, so that all hosts can run the same command: at the port of the peer that names this host, else at that of the
 * first peer. All members connect to each other, and a firewall may admit only that port.
 */
async function wantedAddress(peers: readonly string[], hasSecret: boolean): Promise<Wanted | undefined> {
  const own = Object.values(networkInterfaces()).flatMap((list) => list?.map(({ address }) => address) ?? [])
  let samePort: Wanted | undefined
  for (const peer of peers) {
    const [, host, port] = /^\/[^/]+\/([^/]+)\/tcp\/([0-9]+)$/.exec(peer) ?? []
    const found = host === undefined ? [] : await lookup(host, { all: true }).catch(() => [])
    const here = found.find(({ address }) => own.includes(address) || address.startsWith('127.'))
    if (here !== undefined) {
      const address = hasSecret ? everywhere(here.family, port) : `/ip${here.family}/${here.address}/tcp/${port}`
      return { address, isNamed: true }
    }
    // An IPv6 listener would announce only its IPv6 addresses.
    const family = found.some((one) => one.family === 4) ? 4 : found[0]?.family
    if (hasSecret && family !== undefined) samePort ??= { address: everywhere(family, port), isNamed: false }
  }
  return samePort
}

function everywhere(family: number, port: string | undefined): string {
  return family === 6 ? `/ip6/::/tcp/${port}` : `/ip4/0.0.0.0/tcp/${port}`
}
