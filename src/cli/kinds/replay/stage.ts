/** Replay stages repeat the operations of a log, or of a trace of a KV cache. Only the agents can look into it. */

import type { ExecuteWork } from '../../../io/mod.ts'
import { count, size, speed, text, uri } from '../../language/schema-values.ts'
import { asFolder } from '../../language/storage.ts'
import { plural } from '../../shared/format.ts'
import { expectOf, lanes, workloadOps } from '../keys.ts'
import { type Effects, type Scene, type StageWorks, stageKind } from '../kind.ts'
import { isStored, lanesOf, opIn, placesText, urisOf, workloadOf } from '../work.ts'

const cacheBlocksMax = 1_000_000_000

export const replay = stageKind({
  about: 'Repeats the operations of a log. The agents share them, so each is done once.',
  keys: {
    log: text('the path of an operation log').describe(
      'A log of Paceline, sai3-bench or warp, a result folder with the logs of all agents, or a trace of a KV cache. The same path on every host.',
    ),
    speed: speed()
      .prefault(1)
      .describe('2: twice as fast as it was. max or 0: as fast as possible. Latencies count from the planned start.'),
    target: uri().optional().describe('Another place for the objects. Default: where they were.'),
    from: text()
      .optional()
      .describe('What the target takes the place of. Default: the folder that all objects have in common.'),
    concurrency: lanes,
    cache_blocks: count(0, cacheBlocksMax)
      .optional()
      .describe(
        'For traces of KV caches: blocks that stay in memory. Other hits are read from the storage; see ai.md.',
      ),
    block_size: size(1).prefault('64KiB').describe('For traces of KV caches without sizes: the size of a block.'),
    ...expectOf(workloadOps),
  },
  completion: 'tasks_done',
  ends: 'with the log, however long that takes',
  // The plan owns the blocks of a trace, but not the objects that a log names.
  keepsWrites: ({ kvCache }) => kvCache == null,
  read(written, { source, keys }) {
    const { log, target = null, from = null, cache_blocks: memoryBlocks = null } = written
    if (!log.startsWith('/')) source.problem([...keys, 'log'], `must be a full path, such as /data/${log}`)
    if (from !== null && target === null) source.problem([...keys, 'from'], 'needs a target')
    const isTrace = memoryBlocks !== null || source.has([...keys, 'block_size']) || isNamedLikeTrace(log)
    // Blocks go below the stage's target, or else below the plan's, which replays of other logs don't touch.
    const mayPut = target === null && !isTrace ? [] : [opIn(`${asFolder(target ?? '')}kv-cache/`, 'put', 0)]
    const work = (on: Scene): ExecuteWork => ({
      ...workloadOf(on, [], lanesOf(on, written.concurrency)),
      type: 'hybrid',
      verify: false,
      replay: { log, speed: written.speed, target, from },
      kvCache: { folders: urisOf(mayPut, on.place), blockBytes: written.block_size, memoryBlocks },
    })
    return { metrics: ['prefix_load', 'ops', 'throughput', 'p99'], parts: [{ work }], mayPut }
  },
  describe({ replay, concurrency }) {
    const { log, speed, target } = replay ?? {}
    const pace =
      speed === null ? 'as fast as possible' : speed === 1 ? 'at its own speed' : `at ${speed} times its speed`
    return `repeats ${log} ${pace}${target === null ? '' : ` on ${target}`}, ${plural(concurrency, 'lane')} per agent`
  },
  needs: ({ replay, kvCache }) => ({
    folders: replay?.target == null ? (kvCache?.folders ?? []) : [replay.target],
    logs: replay == null ? [] : [replay.log],
  }),
  effects: effectsOf,
})

export function isNamedLikeTrace(log: string): boolean {
  return /\.(jsonl?|csv)(\.(gz|zst))?$/i.test(log)
}

function effectsOf({ iterations, isCleaned }: StageWorks<ExecuteWork>): Effects {
  const works = iterations.flat().map(({ work }) => work)
  const { log = '', target = null } = works[0]?.replay ?? {}
  if (target !== null && !isStored(target)) return {}
  const blocks = works.flatMap(({ kvCache }) => kvCache?.folders ?? []).filter(isStored)
  const asLog = `repeats the writes and deletes of ${log} ${target === null ? 'where they were logged' : `in ${target}`}`
  const stay = isCleaned ? 'The cleanup leaves the objects of a log.' : 'What it writes stays there.'
  const needs =
    target === null
      ? 'To write or delete there, it needs --allow.'
      : 'To overwrite or delete what is there already, it needs --allow.'
  const sentence = `This plan ${asLog}. ${needs} ${stay}`
  const asTrace = blocks.length === 0 ? '' : ` A trace of a KV cache only writes new blocks, to ${placesText(blocks)}.`
  return { sentences: [sentence + (isNamedLikeTrace(log) || target === null ? asTrace : '')] }
}
