/** `paceline meet`: a barrier for shell scripts. Each call founds a closed group, holds one meeting, and leaves. */

import { lookup } from 'node:dns/promises'
import { networkInterfaces } from 'node:os'
import { text } from 'node:stream/consumers'
import { type Group, GroupError, type GroupErrorCode, joinClosedGroup, MeshError } from '../../mesh/mod.ts'
import type { Options } from '../arguments/command-table.ts'
import { readSecret } from '../session/mesh-options.ts'
import { watchSignals } from '../session/signals.ts'
import { PacelineError } from '../shared/errors.ts'
import { EXIT_INTERRUPTED, EXIT_TERMINATED } from '../shared/exit-codes.ts'
import { printable } from '../shared/width.ts'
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

export async function meet(command: Options<'meet'>): Promise<number> {
  const data = command.data === '-' ? await text(process.stdin) : command.data
  const stop = new AbortController()
  const signals = watchSignals()
  const exit = signals.first.then((signal) => (signal === 'SIGINT' ? EXIT_INTERRUPTED : EXIT_TERMINATED))
  void exit.then(() => stop.abort())
  try {
    return await Promise.race([holdMeeting(command, data, stop.signal), signals.second.then(() => exit)])
  } catch (error) {
    if (stop.signal.aborted) return await exit
    if (!(error instanceof GroupError)) throw error
    throw new PacelineError(error.code, error.message, { exitCode: EXIT_OF_CODE[error.code], cause: error })
  }
}

async function holdMeeting(command: Options<'meet'>, data: string | null, signal: AbortSignal): Promise<number> {
  const group = await join(command, data, signal)
  try {
    const meeting = await group.meet(data)
    if (meeting.members.length < command.size) {
      const problem = `Only ${meeting.members.join(', ')} met, instead of ${command.size} processes`
      throw new GroupError('MEMBER_LOST', `${problem}: one was stopped, or has a smaller --size`)
    }
    printJson(Object.fromEntries(meeting.data))
    return 0
  } finally {
    await group.leave()
  }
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
  const attempt = (listen?: string) => joinClosedGroup(command.group, { ...options, listen }, { data, onWaiting })
  if (command.listen !== null) return await attempt(command.listen)
  try {
    return await attempt(await ownAddress(command.peer, secret !== undefined))
  } catch (error) {
    // Another process of this host has the port, and introduces this one.
    if (error instanceof MeshError && error.code === 'MESH_PORT_IN_USE') return await attempt()
    throw error
  }
}

/** Where to listen if one of the peers names this host, so that all hosts can run the same command. */
async function ownAddress(peers: readonly string[], hasSecret: boolean): Promise<string | undefined> {
  const own = Object.values(networkInterfaces()).flatMap((list) => list?.map(({ address }) => address) ?? [])
  for (const peer of peers) {
    const [, host, port] = /^\/[^/]+\/([^/]+)\/tcp\/([0-9]+)$/.exec(peer) ?? []
    const found = host === undefined ? [] : await lookup(host, { all: true }).catch(() => [])
    const here = found.find(({ address }) => own.includes(address) || address.startsWith('127.'))
    if (here === undefined) continue
    const everywhere = here.family === 6 ? '::' : '0.0.0.0'
    return `/ip${here.family}/${hasSecret ? everywhere : here.address}/tcp/${port}`
  }
  return undefined
}
