/** Replay stages repeat the operations of a log. Only the agents can look into it. */

import { plural } from '../../../shared/format.ts'
import type { ExecuteWork, LoggedOps } from '../../../work/types.ts'
import { valueAt } from '../../language/plain-values.ts'
import { target as place, size, speed, text } from '../../language/schema-values.ts'
import { asFolder } from '../../language/storage.ts'
import { pathAround } from '../direct.ts'
import { expectOf, lanes, threads, workloadOps } from '../keys.ts'
import { type Effects, type Reading, type Scene, type StageWorks, stageKind } from '../kind.ts'
import { isStored, lanesOf, workloadOf } from '../work.ts'

export const replay = stageKind({
  about: 'Replays a log once. The agents divide its operations among themselves.',
  keys: {
    log: text('the path of an operation log').describe(
      'A log of Paceline, sai3-bench or warp, or a result folder with the logs of all agents. It must have the same path on every host.',
    ),
    speed: speed()
      .prefault(1)
      .describe(
        'Speed factor: 2 is twice the logged speed, and max or 0 is as fast as possible. Except at max speed, latency is measured from the time when an operation was due.',
      ),
    target: place().optional().describe('The URI or full path to replay on. Default: the paths recorded in the log.'),
    from: text()
      .optional()
      .describe('The prefix in the log that target replaces. Default: the common folder of all logged objects.'),
    put_size: size()
      .optional()
      .describe("The size of each put, for a log that doesn't have it, such as that of nginx."),
    concurrency: lanes,
    threads,
    ...expectOf(workloadOps),
  },
  completion: 'tasks_done',
  waitsUntilArmed: true,
  ends: 'with the log, however long that takes',
  // The plan doesn't own the objects that a log names.
  keepsWrites: () => true,
  read(written, at) {
    const { source, keys } = at
    const { log, target = null, from = null, put_size: putBytes } = written
    checkLogPath(log, at)
    if (from !== null && target === null) source.problem([...keys, 'from'], 'needs a target')
    const isPath = target !== null && String(valueAt(source.value, [...keys, 'target'])).startsWith('/')
    const work = (on: Scene): ExecuteWork => ({
      ...workloadOf(on, [], lanesOf(on, written.concurrency), written.threads),
      type: 'hybrid',
      loggedOps: {
        log,
        speed: written.speed,
        target,
        from,
        ...(putBytes !== undefined && { putBytes }),
        ...(isPath && unitOf(target, on)),
      },
    })
    return { metrics: ['ops', 'throughput', 'p99'], parts: [{ work }] }
  },
  describe({ loggedOps, concurrency }) {
    const { log, speed = 1, target } = loggedOps ?? {}
    return `repeats ${log} ${paceText(speed)}${target === null ? '' : ` on ${target}`}, ${plural(concurrency, 'lane')} per agent`
  },
  needs: ({ loggedOps }) => ({
    folders: loggedOps?.target == null ? [] : [asFolder(loggedOps.target)],
    logs: loggedOps == null ? [] : [loggedOps.log],
  }),
  effects: effectsOf,
})

/** Reports a log whose path isn't a full one, because agents have their own working folders. */
export function checkLogPath(log: string, { source, keys }: Reading): void {
  if (!log.startsWith('/')) source.problem([...keys, 'log'], `must be a full path, such as /data/${log}`)
}

/** Describes the speed of a replay, as in "repeats the log at its own speed". */
export function paceText(speed: number | null): string {
  if (speed === null) return 'as fast as possible'
  return speed === 1 ? 'at its own speed' : `at ${speed} times its speed`
}

function unitOf(target: string, { plan }: Scene): Pick<LoggedOps, 'directUnit'> {
  const around = pathAround(target, plan)
  return around === undefined ? {} : { directUnit: around.unit }
}

function effectsOf({ iterations, isCleaned }: StageWorks<ExecuteWork>): Effects {
  const { log = '', target = null } = iterations.flat()[0]?.work.loggedOps ?? {}
  if (target !== null && !isStored(target)) return {}
  const stay = isCleaned ? 'The cleanup leaves the objects of a log.' : 'What it writes stays there.'
  return { sentences: [logSentence('This plan', { log, target }, stay)] }
}

/**
 * Returns the announcement that a replay repeats the writes and deletes of a log, and when that needs --allow. `subject` starts the text,
 * and `end` says what becomes of the objects.
 */
export function logSentence(
  subject: string,
  { log, target }: { readonly log: string; readonly target: string | null },
  end: string,
): string {
  const asLog = `repeats the writes and deletes of ${log} ${target === null ? 'where they were logged' : `in ${target}`}`
  const needs =
    target === null
      ? 'To write or delete there, it needs --allow.'
      : 'To overwrite or delete what is there already, it needs --allow.'
  return `${subject} ${asLog}. ${needs} ${end}`
}
