/** Extends replay stages to traces of KV caches. Only the agents can look into a log, so each replay is ready for a trace. */

import { KV_CACHE_FOLDER } from '../../../work/kinds/kv-cache/data.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { count, size } from '../../language/schema-values.ts'
import { asFolder } from '../../language/storage.ts'
import { type Effects, type StagePart, type StageWorks, stageKind } from '../kind.ts'
import { logSentence, replay } from '../replay/stage.ts'
import { isStored, opIn, placesText, urisOf } from '../work.ts'

const cacheBlocksMax = 1_000_000_000

/** What to write in place of sai3-bench's stage for such traces. */
export const STAGE_FOR_TRACES =
  '"type: replay" with the trace of a KV cache as its "log". See "Engine replays" in docs/guide/other-tools.md'

const { expect, ...replayKeys } = replay.keys

export const replayWithTraces = stageKind({
  ...replay,
  keys: {
    ...replayKeys,
    log: replayKeys.log.describe(
      "Path of an operation log (Paceline, sai3-bench, warp), a server's access log, a result folder with all agents' logs, or a KV cache trace. It must be the same on every host.",
    ),
    cache_blocks: count(0, cacheBlocksMax)
      .optional()
      .describe(
        'For LLM KV cache traces: number of blocks that stay in memory. Reusing a block that has left memory reads it from the storage; see tenants-and-ai.md.',
      ),
    block_size: size(1).prefault('64KiB').describe('Block size to use if an LLM KV cache trace records none.'),
    expect,
  },
  // The plan owns the blocks of a trace.
  keepsWrites: ({ kvCache }) => kvCache == null,
  read(written, at) {
    const { log, target = null, block_size: blockBytes, cache_blocks: memoryBlocks = null } = written
    const isTrace = memoryBlocks !== null || at.source.has([...at.keys, 'block_size']) || isNamedLikeTrace(log)
    // Blocks go below the stage's target, or else below the plan's, which replays of other logs don't touch.
    const mayPut = target === null && !isTrace ? [] : [opIn(asFolder(target ?? '') + KV_CACHE_FOLDER, 'put', 0)]
    const { metrics, parts } = replay.read(written, at)
    const withBlocks = (part: StagePart<ExecuteWork>): StagePart<ExecuteWork> => ({
      ...part,
      work: (on) => ({ ...part.work(on), kvCache: { folders: urisOf(mayPut, on.place), blockBytes, memoryBlocks } }),
    })
    return { metrics: ['prefix_load', ...metrics], parts: parts.map(withBlocks), mayPut, readsItsPuts: isTrace }
  },
  needs: (work, place) => ({
    ...replay.needs?.(work, place),
    ...(work.loggedOps?.target == null ? { folders: work.kvCache?.folders ?? [] } : {}),
  }),
  effects: effectsOf,
})

/** Tells whether a file name suggests a KV cache trace instead of an operation log: .json, .jsonl or .csv, also with .gz or .zst. */
export function isNamedLikeTrace(log: string): boolean {
  return /\.(jsonl?|csv)(\.(gz|zst))?$/i.test(log)
}

function effectsOf(stage: StageWorks<ExecuteWork>): Effects {
  const effects = replay.effects(stage)
  const works = stage.iterations.flat().map(({ work }) => work)
  const { log = '', target = null } = works[0]?.loggedOps ?? {}
  const blocks = works.flatMap(({ kvCache }) => kvCache?.folders ?? []).filter(isStored)
  if (effects.sentences === undefined || blocks.length === 0) return effects
  if (target !== null && !isNamedLikeTrace(log)) return effects

  // Only the agents see what the file is, so both cases are announced.
  const end = stage.isCleaned ? 'The cleanup deletes them.' : 'They stay there.'
  const asTrace = `A trace of a KV cache only writes new blocks, to ${placesText(blocks)}. ${end}`
  const asLog = logSentence(
    'If the file is a log of operations instead, this plan',
    { log, target },
    'What it writes then stays there.',
  )
  return { sentences: [`${asTrace} ${asLog}`] }
}
