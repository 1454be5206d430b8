/** The cases of the comparison. fio and Paceline run each one with the same files, threads and sizes. */

const KIB = 1024
export const MIB = 1024 * KIB

/**
 * The files that are read. They are made once, and small enough to stay in the page cache. Gets that are in progress
 * when the measurement begins don't count, so with larger files the results would be too low.
 */
export const READ_FILES = { count: 32, bytes: 8 * MIB } as const

/** Files that a round creates. Their number is a multiple of all usual numbers of threads. */
export interface Files {
  readonly count: number
  readonly bytes: number
}

const SMALL_FILES: Files = { count: 100_000, bytes: 4 * KIB }
const CURVE_FILES: Files = { count: 1024, bytes: 64 * KIB }

/** Reads of cached files by more and more threads. The rate should stay the same after its highest point. */
export const CURVE = 'load curve, 64 KiB files'
const CURVE_THREADS = [1, 2, 4, 8, 16, 32]

/** A strong skew gains from the CPU's caches. With a weak one, only the cost of choosing is left. */
const SKEWS = { 'zipf 1.1': { zipf: 1.1 }, 'zipf 0.1': { zipf: 0.1 }, '80/20': { hot: '20%', share: '80%' } }

const STARTED_LANES = 512

/** Folders that a round makes. */
export const FOLDERS = 50_000
/** Operations per second of all threads. Every system reaches it, so only its CPU time differs. */
export const FIXED_RATE = 48_000

/** Size of the objects in sequential writes. Their number follows from `WRITE_BYTES`, the amount written per round. */
export const WRITE_OBJECT_BYTES = 16 * MIB
export const WRITE_BYTES = 512 * MIB

export type Kind =
  /** Blocks at random offsets, or whole files. `isListed`: the plan hasn't prepared them. */
  | {
      readonly kind: 'read'
      readonly blockBytes: number
      readonly random: boolean
      readonly writePercent?: number
      readonly isListed?: boolean
      readonly hasRate?: boolean
      /** As in a plan. Such a case is compared with the same reads without it. */
      readonly skew?: object | undefined
    }
  | { readonly kind: 'folders' }
  /** New objects, written in blocks of 1 MiB. */
  | { readonly kind: 'write' }
  /** Whole files that are small. */
  | { readonly kind: 'small'; readonly step: SmallStep; readonly files: Files }
  /** A mix without storage, which show the cost of the engines themselves. */
  | { readonly kind: 'null' }
  /** Paceline alone: from the order to set up a stage until its last lane could begin. */
  | { readonly kind: 'start' }

type SmallStep = 'create-empty' | 'create' | 'stat' | 'read' | 'delete'

interface Settings {
  readonly name: string
  readonly threads: number
  readonly direct: boolean
  readonly unit: Unit
}

/** Of the compared rate, or the time that one operation takes. */
export type Unit = 'ops' | 'bytes' | 'ms'

export type Case = Kind & Settings

const SMALL_STEPS: readonly SmallStep[] = ['create-empty', 'create', 'stat', 'read', 'delete']

export function allCases(threads: readonly number[]): Case[] {
  const cases: Case[] = []
  for (const direct of [false, true]) {
    const how = direct ? 'direct' : 'cached'
    for (const n of threads) {
      const shared = { threads: n, direct }
      const random = { kind: 'read', blockBytes: 4 * KIB, random: true, unit: 'ops' } as const
      const whole = { kind: 'read', blockBytes: MIB, random: false, unit: 'bytes' } as const
      cases.push({ ...shared, ...random, name: `4 KiB random read, ${how}` })
      if (direct) cases.push({ ...shared, ...random, writePercent: 100, name: '4 KiB random write, direct' })
      else {
        cases.push({ ...shared, ...random, isListed: true, name: '4 KiB random read, existing files' })
        cases.push({ ...shared, ...random, writePercent: 30, name: '4 KiB 70/30 mix, cached' })
        cases.push({ ...shared, ...random, hasRate: true, name: '4 KiB random read, fixed rate' })
        for (const [name, skew] of Object.entries(SKEWS)) {
          cases.push({ ...shared, ...random, skew, name: `4 KiB skewed read, ${name}` })
        }
        cases.push({ ...shared, kind: 'folders', unit: 'ops', name: 'folders, mkdir' })
      }
      cases.push({ ...shared, ...whole, name: `1 MiB sequential read, ${how}` })
      cases.push({ ...shared, kind: 'write', unit: 'bytes', name: `1 MiB sequential write, ${how}` })
    }
  }
  for (const step of SMALL_STEPS) {
    for (const n of threads) {
      const name = `small files, ${step}`
      cases.push({ kind: 'small', step, files: SMALL_FILES, threads: n, direct: false, unit: 'ops', name })
    }
  }
  for (const n of CURVE_THREADS) {
    cases.push({ kind: 'small', step: 'read', files: CURVE_FILES, threads: n, direct: false, unit: 'ops', name: CURVE })
  }
  cases.push({ kind: 'null', threads: 2, direct: false, unit: 'ops', name: 'null' })
  cases.push({ kind: 'start', threads: STARTED_LANES, direct: false, unit: 'ms', name: 'start of all lanes' })
  return [...Map.groupBy(cases, ({ name }) => name).values()].flat()
}
