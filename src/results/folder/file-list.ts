/** files.json is written last. It says how the plan ended and which files the folder had, so that a reader can tell if one is lost. */

import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { summarySchema } from '../../model/mod.ts'
import { unwritable, writeWhole } from './files/atomic-files.ts'
import { checkJson, readText, sizeOf } from './reader.ts'

export const FILE_LIST = 'files.json'

const fileListSchema = z.object({
  end: summarySchema.pick({ run: true, status: true, reason: true, unilateral: true }),
  /** Bytes of each file, by its path in the folder. */
  files: z.record(z.string().max(1000), z.number()),
})

export type FileList = z.infer<typeof fileListSchema>

/** Leaves out the user's own files, and the logs that a command copies from its peers later. */
const LISTED =
  /^(plan\.yaml|(outline|failover)\.json|(decisions|observed)\.jsonl|perf_log(_all)?\.tsv|latency\.hlog|\d+_.*_results\.tsv|agents\/[^/]+\/\d+_.*\.(tsv|json|txt))$/

/** Throws ResultsError. */
export async function writeFileList(dir: string, end: FileList['end']): Promise<void> {
  const names = await readdir(dir, { recursive: true }).catch((error: unknown) => {
    throw unwritable(dir, error)
  })
  const files: FileList['files'] = {}
  for (const name of names.filter((one) => LISTED.test(one)).sort()) files[name] = await sizeOf(dir, name)
  await writeWhole(path.join(dir, FILE_LIST), `${JSON.stringify({ end, files })}\n`)
}

/** Throws ResultsError. */
export async function readFileList(dir: string): Promise<FileList> {
  return checkJson(dir, FILE_LIST, fileListSchema, await readText(path.join(dir, FILE_LIST), null))
}
