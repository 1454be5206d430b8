/** files.json is written last. It says how the plan ended and which files the folder had, so that a reader can tell if one is lost. */

import path from 'node:path'
import { z } from 'zod'
import { summarySchema } from '../../criteria/mod.ts'
import { namesBelow } from '../../shared/system/private-folder.ts'
import { unwritableError, writeWhole } from './files/atomic-files.ts'
import { readText, sizeOf } from './files/reading.ts'
import { keptSamplesIn } from './kept-samples.ts'
import { withEnding } from './migrations/end-of-plan.ts'
import { PLAN, SHOWN_PLAN } from './plan-files.ts'
import { checkJson } from './reader.ts'

export const FILE_LIST = 'files.json'

const fileListSchema = z.object({
  end: summarySchema
    .pick({ run: true, status: true, reason: true, ending: true, unilateral: true })
    .overwrite(withEnding),
  /** Bytes of each file, by its path in the folder. */
  files: z.record(z.string().max(1000), z.number()),
  /** The same for the agents' files of samples that the logs were made from. They may be deleted. Missing if there were none. */
  samples: z.record(z.string().max(1000), z.number()).optional(),
})

export type FileList = z.infer<typeof fileListSchema>

/** Leaves out the user's own files, and the logs that a command copies from its peers later. */
const LISTED =
  /^(plan(-shown)?\.yaml|(outline|failover)\.json|(decisions|observed)\.jsonl|perf_log(_all)?\.tsv|latency\.hlog|(latency_over_time|events)\.tsv|\d+_.*_results\.tsv|agents\/[^/]+\/\d+_.*\.(tsv|json))$/

/**
 * Writes files.json, which says how the plan ended and how large each result file is. `sampleFiles`: the agents' files of samples that the
 * logs were made from. Throws ResultsError.
 */
export async function writeFileList(
  dir: string,
  end: FileList['end'],
  sampleFiles: Iterable<string> = [],
): Promise<void> {
  const names = await namesBelow(dir).catch((error: unknown) => {
    throw unwritableError(dir, error)
  })
  const files: FileList['files'] = {}
  // Results are whole without a private plan.
  const listed = names.filter((one) => LISTED.test(one) && !(one === PLAN && names.includes(SHOWN_PLAN)))
  for (const name of listed.sort()) files[name] = await sizeOf(dir, name)
  const samples: FileList['files'] = {}
  for (const name of sampleFiles) samples[name] = await sizeOf(dir, name)
  const list = { end, files, ...(Object.keys(samples).length > 0 && { samples }) }
  await writeWhole(path.join(dir, FILE_LIST), `${JSON.stringify(list)}\n`)
}

/** Reads a result folder's files.json: how the plan ended, and the sizes of its files. Throws ResultsError. */
export async function readFileList(dir: string): Promise<FileList> {
  return checkJson(dir, FILE_LIST, fileListSchema, await readText(path.join(dir, FILE_LIST), null))
}

/** Whether the agents' files have samples that the logs of the folder lack. */
export async function hasNewSamples(dir: string, list: FileList | null): Promise<boolean> {
  for (const name of await keptSamplesIn(dir)) {
    if ((await sizeOf(dir, name)) > (list?.samples?.[name] ?? 0)) return true
  }
  return false
}
