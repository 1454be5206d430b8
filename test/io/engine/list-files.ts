import { COUNTER, openReader } from '../../../src/io/engine/listings/listing.ts'
import { survey } from '../../../src/io/engine/listings/survey.ts'
import type { Listing } from '../../../src/io/lanes/jobs.ts'
import { ListedNames } from '../../../src/io/lanes/load/parts.ts'
import { allowing } from '../helpers.ts'

export function namesIn(listing: Listing): string[] {
  const names = new ListedNames(listing)
  return Array.from({ length: listing.count }, (_, number) => names.pathOf(number))
}

/** The sorted matches, and the number of files in the folders that were read. Later stages want the same files with other keys. */
export async function listFiles(
  folder: string,
  pattern: string,
  later = { count: 0, spareBytes: 0 },
): Promise<{ names: string[]; seen: number }> {
  const counters = new Float64Array(COUNTER.LENGTH)
  const reader = await openReader({ containment: allowing(folder), remote: null, limits: {}, counters })
  const query = {
    key: '',
    uris: [`file://${folder}/${pattern}`],
    most: 100,
    sorts: true,
    linksTo: null,
    wantsSizes: false,
  }
  const others = Array.from({ length: later.count }, (_, at) => ({ ...query, key: `${at}` }))

  const answers = await survey(
    { queries: [query], later: others, spareBytes: later.spareBytes, seed: 1 },
    reader,
  ).finally(reader[Symbol.dispose])
  return { names: [...answers.values()].flatMap(({ listing }) => namesIn(listing)), seen: counters[COUNTER.NAMES] ?? 0 }
}
