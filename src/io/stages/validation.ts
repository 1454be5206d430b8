/** Checks before the measurement that all targets are allowed, reachable, writable if necessary, and have enough free space. */

import { closeSync, openSync, rmSync, writeSync } from 'node:fs'
import { totalmem } from 'node:os'
import { checkJob } from '../fio/check.ts'
import { fitsInMemory } from '../shared/amounts.ts'
import { collectionsIn } from '../shared/collections.ts'
import { checkAllowed, checkExecAllowed } from '../shared/containment.ts'
import { type Diagnostic, withDiagnostics } from '../shared/diagnostics.ts'
import { codeOf, describeOpError, IoError, messageOf } from '../shared/errors.ts'
import { parsePattern } from '../shared/glob.ts'
import { hashHex } from '../shared/random.ts'
import { failResult, plainResult } from '../shared/result.ts'
import { supports } from '../shared/schemes.ts'
import type { Containment, RunOptions, StageContext, StageResult, StageWork, ValidationWork } from '../shared/types.ts'
import { asFolder, isLocal, isRemote, parseUri } from '../shared/uri.ts'
import { checkDirect } from '../stores/direct.ts'
import { Folders } from '../stores/folders.ts'
import { RemoteProbe } from '../stores/remote.ts'
import { beginAt } from '../system/begin.ts'
import { now } from '../system/clock.ts'
import { Gaps } from './gaps.ts'
import type { Locks } from './locks.ts'
import { checkReplayLog } from './replay-logs.ts'
import { isSpecial, planSources } from './sources.ts'
import { checkSpace } from './space.ts'

/** Folders that stay open during the checks. */
const HELD_MAX = 128

/** Number of problems that are reported in full. The others are only counted. */
const REASONS_MAX = 5

export interface ValidationPlace {
  readonly containment: Containment
  /** Endpoint for targets without a host. Null: from the environment. */
  readonly endpoint: string | null
  readonly locks: Locks
  /** Throws if a later stage would destroy something without the user's consent. */
  readonly checkConsent: (work: StageWork) => Promise<void>
}

export async function runValidation(
  work: ValidationWork,
  context: StageContext,
  { containment, endpoint, locks, checkConsent }: ValidationPlace,
  options: RunOptions,
): Promise<StageResult> {
  let startedAt = Math.max(options.startAt, now())
  const failures: unknown[] = []
  const gaps = new Gaps()
  const warnings: Diagnostic[] = []
  const limits = (work.works ?? []).map((one) => fitsInMemory(one, hostBytes()))
  let fioVersion = ''
  const attempt = async (check: () => unknown): Promise<void> => {
    try {
      await check()
    } catch (error) {
      failures.push(error)
    }
  }
  try {
    startedAt = await beginAt(options.startAt, options.signal)
    options.onStarted?.(startedAt)
    const [command] = work.commands
    if (command !== undefined) await attempt(() => checkExecAllowed(command, containment))
    const folders = new Folders(containment, HELD_MAX)
    for (const job of work.jobs ?? []) {
      await attempt(async () => {
        const checked = await checkJob(job, context, containment)
        fioVersion = checked.version
        warnings.push(...checked.warnings)
      })
    }
    for (const one of work.works ?? []) {
      await attempt(() => checkConsent(one))
      if ('ops' in one && one.ops.some(isSpecial))
        await attempt(() => planSources(one, context, { overwritten: new Set(), gaps }))
    }
    for (const log of work.logs ?? []) await attempt(() => checkReplayLog(log, containment))
    const remote = new RemoteProbe(endpoint, work.store ?? {}, options.signal)
    try {
      for (const { uri, writes, ranges, blocks } of mergeTargets(work.targets)) {
        options.signal.throwIfAborted()
        await attempt(async () => {
          const folder = uri.endsWith('/') ? uri : parsePattern(uri).folder
          checkAllowed(folder, containment)
          const { scheme, path: place } = parseUri(folder)
          if (isRemote(folder))
            await remote.check(asFolder(folder), writes, probeName(context), sampleIn(folder, work, context))
          if (!isLocal(scheme)) return
          const alsoFile = (name: string | null): void => {
            if (supports(folder, 'direct'))
              checkDirect(folders, asFolder(place), { range_size: ranges, block_size: blocks }, name)
          }
          checkFolder(asFolder(place), folder, writes, folders, context, alsoFile)
        })
      }
      warnings.push(...remote.notes)
      if (failures.length === 0) warnings.push(...checkSpace(work, context))
      if (failures.length === 0) await locks.make(work, context, { containment, endpoint }, options.signal)
    } finally {
      folders.close()
    }
  } catch (error) {
    failures.push(options.signal.aborted ? new IoError('CANCELLED', 'The stage was cancelled') : error)
  }
  const plain = plainResult({ startedAt, endedAt: Math.max(now(), startedAt) })
  const result = withDiagnostics({ ...plain, output: fioVersion }, [...warnings, ...limits])
  return failures.length === 0 ? result : failResult(result, joinFailures(failures))
}

/** Memory of this host. Null if Deno may not read it. */
function hostBytes(): number | null {
  try {
    return totalmem()
  } catch {
    return null
  }
}

interface Target {
  readonly uri: string
  readonly writes: boolean
  readonly ranges: readonly number[]
  readonly blocks: readonly number[]
}

/** A folder that is both read and written is only checked for writing. */
function mergeTargets(targets: ValidationWork['targets']): readonly Target[] {
  const merged = new Map<string, Target>()
  for (const { uri, writes, ranges = [], blocks = [] } of targets) {
    const known = merged.get(uri)
    merged.set(uri, {
      uri,
      writes: writes || known?.writes === true,
      ranges: [...new Set([...(known?.ranges ?? []), ...ranges])],
      blocks: [...new Set([...(known?.blocks ?? []), ...blocks])],
    })
  }
  return [...merged.values()]
}

/** The path of a prepared object below the folder. Null if the plan names none. */
function sampleIn(folder: string, { works = [] }: ValidationWork, context: StageContext): string | null {
  const place = { dir: '', name: '' }
  for (const collection of works.flatMap((work) => ('ops' in work ? collectionsIn(work, context) : []))) {
    collection.locate(0, place)
    const uri = (collection.bases[0] ?? '') + place.dir + place.name
    if (uri.startsWith(folder)) return uri.slice(folder.length)
  }
  return null
}

/** A name for each agent, because all agents check the same folder at the same time. */
function probeName({ run, plan, agent }: StageContext): string {
  return `.paceline-probe-${hashHex(`${run}\n${plan}\n${agent}`)}`
}

function joinFailures(failures: readonly unknown[]): IoError {
  const [first] = failures
  // The groups of a fio job often have the same problem.
  const reasons = [...new Set(failures.map(messageOf))]
  const told = reasons.slice(0, REASONS_MAX)
  const rest = reasons.length - told.length
  const text = rest > 0 ? `${told.join('; ')}; and ${rest} more` : told.join('; ')
  return new IoError(first instanceof IoError ? first.code : 'FAILED', text, { cause: first })
}

/**
 * Creates a missing folder if the plan writes to it. `checkFile` gets the name of a file there, or null to look for one. Throws
 * IoError NOT_REACHABLE or NOT_WRITABLE, or what `checkFile` throws.
 */
function checkFolder(
  folder: string,
  uri: string,
  writes: boolean,
  folders: Folders,
  context: StageContext,
  checkFile: (name: string | null) => void,
): void {
  let prefix: string
  try {
    prefix = folders.hold(folder, writes).prefix
  } catch (error) {
    if (error instanceof IoError) throw error
    if (writes) throw new IoError('NOT_WRITABLE', describeOpError('create', uri, error), { cause: error })
    const hint = codeOf(error) === 'ENOENT' ? '. Create it, or add a prepare stage to the plan' : ''
    throw new IoError('NOT_REACHABLE', describeOpError('open', uri, error) + hint, { cause: error })
  }
  if (!writes) {
    checkFile(null)
    return
  }
  const probe = prefix + probeName(context)
  try {
    const fd = openSync(probe, 'wx')
    try {
      // Mounts of object stores can't read or delete a file that is open for writing.
      try {
        writeSync(fd, 'paceline')
      } finally {
        closeSync(fd)
      }
      checkFile(probeName(context))
    } finally {
      rmSync(probe, { force: true })
    }
  } catch (error) {
    if (error instanceof IoError) throw error
    throw new IoError('NOT_WRITABLE', describeOpError('write to', uri, error), { cause: error })
  }
}
