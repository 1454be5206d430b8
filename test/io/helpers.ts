/** Shared by tests of the engine: complete works, temp folders that are removed, and engines that are closed. */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, realpathSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { LOCK } from '../../src/io/engine/targets/signed-files.ts'
import { now, resolveContainment } from '../../src/io/mod.ts'
import type { Edition } from '../../src/work/results/editions.ts'
import type { Containment, Engine, StageProgress, StageResult, StageWork, WorkloadOp } from '../../src/work/types.ts'
import { onCleanup } from '../cleanups.ts'
import { createTestEngine, type TestOptions, TestPlan } from './test-plan.ts'
import { context } from './works.ts'

export * from './works.ts'

export { onCleanup }

export function tempFolder(): string {
  const folder = realpathSync(mkdtempSync(path.join(os.tmpdir(), 'paceline-io-')))
  onCleanup(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Tells whether a file or key isn't a lock or a marker. A plan keeps those beside its objects until its engine is closed. */
export const isData = (name: string): boolean => !path.basename(name).startsWith(LOCK)

/** Returns the sorted names in a folder, without locks and markers. */
export function dataIn(folder: string): string[] {
  return readdirSync(folder).filter(isData).sort()
}

export function allowing(...folders: readonly string[]): Containment {
  return resolveContainment(
    folders.map((folder) => `file://${folder}`),
    false,
  )
}

/** As `onFiles`, on a file system of this size that the engine may fill. Needs root. */
export function onDiskToFill(scheme: string, bytes: number): ReturnType<typeof onFiles> {
  const folder = mountSmall(bytes)
  const engine = startEngine({ ...allowing(folder), safeguards: { keepFree: { bytes: 0 } } })
  return { folder, base: `${scheme}://${folder}/data/`, engine }
}

/** A separate folder as a base, which may not exist yet, and an engine that may use it. */
export function onFiles(
  scheme = 'file',
  folder = tempFolder(),
): { readonly folder: string; readonly base: string; readonly engine: Engine } {
  return { folder, base: `${scheme}://${folder}/data/`, engine: startEngine(allowing(folder)) }
}

/** Creates a file system of the given size that supports O_DIRECT, with these ext4 `features`. Needs root. */
export function mountSmall(bytes: number, features = '^has_journal'): string {
  const [folder, image] = [tempFolder(), `${tempFolder()}/image`]
  writeFileSync(image, '')
  truncateSync(image, bytes)
  execFileSync('mkfs.ext4', ['-q', '-O', features, image])
  execFileSync('mount', ['-o', 'loop', image, folder])
  onCleanup(() => execFileSync('umount', [folder]))
  return folder
}

/** Creates a disk of `bytes` from a file, with sectors of `sectorBytes`. Returns its device node. */
export function startDisk(bytes: number, sectorBytes: number): string {
  const image = `${tempFolder()}/image`
  writeFileSync(image, '')
  truncateSync(image, bytes)
  const args = ['--find', '--show', '--sector-size', `${sectorBytes}`, image]
  const device = execFileSync('losetup', args, { encoding: 'utf8' }).trim()
  onCleanup(() => execFileSync('losetup', ['--detach', device]))
  return device
}

/** A file system on such a disk. Needs root. */
export function mountDisk(sectorBytes: number): string {
  const [device, folder] = [startDisk(16 * 2 ** 20, sectorBytes), tempFolder()]
  execFileSync('mkfs.ext4', ['-q', '-O', '^has_journal', device])
  execFileSync('mount', [device, folder])
  // Threads that were told to end may still have their files open.
  onCleanup(() => execFileSync('umount', ['--lazy', folder]))
  return folder
}

export const isRoot = process.getuid?.() === 0

/** Starts the engine of an agent, and closes it after the test. */
export function startEngine(containment: Containment, options?: TestOptions, plan?: TestPlan): Engine {
  const engine = createTestEngine(containment, options, plan)
  onCleanup(() => engine.close())
  return engine
}

/** Starts an engine for each agent of one plan. They hear each other, and learn from each other's reports. */
export function startEngines(containment: Containment, agents: readonly string[]): Engine[] {
  const plan = new TestPlan()
  return agents.map(() => startEngine(containment, {}, plan))
}

export interface RunSettings {
  readonly signal?: AbortSignal
  readonly delayMs?: number
  readonly onStarted?: (at: number) => void
  readonly onProgress?: (progress: StageProgress) => void
  readonly onEdition?: (edition: Edition) => void
  readonly progressIntervalMs?: number
}

export async function runStage(
  engine: Pick<Engine, 'arm'>,
  work: StageWork,
  stageContext = context(),
  settings: RunSettings = {},
): Promise<StageResult> {
  const stage = await engine.arm(work, stageContext)
  const { signal = new AbortController().signal, delayMs = 0, ...handlers } = settings
  return await stage.run({ startAt: now() + delayMs, signal, ...handlers })
}

/** Counts of one op over all size buckets. */
export function countOf(result: StageResult, name: WorkloadOp['op']): { count: number; bytes: number; errors: number } {
  let [count, bytes, errors] = [0, 0, 0]
  for (const stats of result.stats) {
    if (stats.op !== name) continue
    count += stats.count
    bytes += stats.bytes
    errors += stats.errors
  }
  return { count, bytes, errors }
}
