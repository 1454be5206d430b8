/** Asks util-linux what a device contains. blkid has the same list of signatures as wipefs, and can also look at a part of a device. */

import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { IoError, messageOf } from '../../../shared/io-errors.ts'
import { SECTOR_MIN } from '../../system/direct-io.ts'
import type { Region } from './partitions.ts'
import { MEMBER_TYPES, type Probed } from './signatures.ts'

/** A probe takes milliseconds, and blocks this thread. */
const TIMEOUT_MS = 5000
/** A stage looks at its device several times. A program that has hung isn't started again for this long, ms. */
const PAUSE_MS = 60_000
const hungAt = new Map<string, number>()
/** Exit codes of blkid. */
const [NOTHING, AMBIVALENT] = [2, 8]

/** Null if it isn't installed. The PATH of most users lacks the sbin folders, and the blkid of BusyBox can't probe. */
function find(name: string): string | null {
  const folders = [...(process.env.PATH ?? '').split(':').filter(path.isAbsolute), '/usr/sbin', '/sbin']
  const files = folders.map((folder) => path.join(folder, name))
  return files.find((file) => existsSync(file) && path.basename(realpathSync(file)) !== 'busybox') ?? null
}

/** Throws IoError, unless the program ends with 0, or silently with one of `others`. */
function run(program: string, args: readonly string[], others: readonly number[]): { status: number; stdout: string } {
  const key = `${program} ${args.at(-1)}`
  const hung = new IoError('TIMED_OUT', `${program} gave no answer within ${TIMEOUT_MS / 1000} s`)
  const startedAt = performance.now()
  if (startedAt - (hungAt.get(key) ?? -PAUSE_MS) < PAUSE_MS) throw hung
  const { status, signal, stdout, stderr, error } = spawnSync(program, args, {
    encoding: 'utf8',
    env: { PATH: process.env.PATH ?? '', LC_ALL: 'C' },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  })
  if (error === undefined && status !== null) {
    // blkid also ends with NOTHING if it can't open the device, but then it says why.
    if (status === 0 || (others.includes(status) && (status !== NOTHING || stderr === ''))) return { status, stdout }
  }
  if (performance.now() - startedAt >= TIMEOUT_MS) {
    hungAt.set(key, performance.now())
    throw hung
  }
  const why = error === undefined ? stderr.trim().slice(0, 200) || (signal ?? `exit code ${status}`) : messageOf(error)
  throw new IoError('COMMAND_FAILED', `${program} failed: ${why}`)
}

/**
 * Runs blkid, and returns the signatures in a region of a device, or in all of it if `region` is null. Null if blkid isn't installed.
 * Throws IoError if it fails.
 */
export function probe(device: string, region: Region | null): Probed[] | null {
  const blkid = find('blkid')
  if (blkid === null) return null
  const part = region === null ? [] : ['-O', `${region.offset}`, '-S', `${region.bytes}`]
  const ask = (...filter: string[]): Probed[] | null => {
    const { status, stdout } = run(blkid, ['-p', '-o', 'export', ...part, ...filter, device], [NOTHING, AMBIVALENT])
    if (status === AMBIVALENT) return null
    if (status === NOTHING) return []
    if (!/^[A-Z_]+=/.test(stdout)) throw new IoError('COMMAND_FAILED', `${blkid} gave an answer that can't be read`)
    const [type, usage, table] = ['TYPE', 'USAGE', 'PTTYPE'].map(
      (key) => new RegExp(`^${key}=(\\w+)`, 'm').exec(stdout)?.[1],
    )
    const isMember = usage === 'raid' || MEMBER_TYPES.includes(type ?? '')
    return [
      ...(type === undefined
        ? []
        : [{ type, isMember, what: `${isMember ? 'a member' : 'a signature'} of type ${type}` }]),
      ...(table === undefined ? [] : [{ type: table, isMember: false, what: `a partition table of type ${table}` }]),
    ]
  }
  const found = ask()
  if (found !== null) return found
  // If signatures contradict each other, blkid names none of them. So it is asked for members alone.
  const several = (isMember: boolean): Probed => ({
    type: '',
    isMember,
    what: `several signatures${isMember ? ' of members' : ''}`,
  })
  const members = [ask('-u', 'raid'), ask('-n', MEMBER_TYPES.join(','))].flatMap((some) => some ?? several(true))
  return [several(false), ...new Map(members.map((one) => [one.type, one])).values()]
}

/**
 * Runs partx, and returns the byte ranges of a device's partitions, if `probed` shows a partition table that is neither MBR nor GPT.
 * Otherwise the list is empty. Throws IoError.
 */
export function otherPartitions(device: string, probed: readonly Probed[]): Region[] {
  if (!probed.some(({ what, type }) => what.includes('partition table') && !/^(dos|gpt|PMBR)$/.test(type))) return []
  const { stdout } = run(
    find('partx') ?? 'partx',
    ['--raw', '--noheadings', '--output', 'START,SECTORS', '-', device],
    [],
  )
  return [...stdout.matchAll(/^(\d+) (\d+)$/gm)].map(([, start, sectors]) => ({
    offset: Number(start) * SECTOR_MIN,
    bytes: Number(sectors) * SECTOR_MIN,
  }))
}
