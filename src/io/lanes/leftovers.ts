/** After a cleanup: finds objects that stay because this run didn't create them, for example those of a run that was killed. */

import { agentFolder, type Collection, collectionsIn, putNames } from '../shared/collections.ts'
import { type Diagnostic, diagnostic } from '../shared/diagnostics.ts'
import { putPatternsOf } from '../shared/glob.ts'
import { seatAmong } from '../shared/shares.ts'
import type { CleanupWork } from '../shared/types.ts'
import { isMissing, type LaneContext } from './lane.ts'

/** Maximum number of names to look at, because the plan's folders may contain any number of other objects. */
const NAMES_MAX = 10_000
const EXAMPLES = 3

/** One note for each folder in which something stays. Only one agent looks at a shared folder. */
export async function leftovers(lane: LaneContext, work: CleanupWork): Promise<Diagnostic[]> {
  const { context } = lane.job
  const collections = collectionsIn(work, context)
  const puts = seatAmong(work.putSharers, context).agentIndex === 0 ? putPatternsOf(work) : []
  const bases = collections.flatMap(({ bases, sharers }) =>
    work.sharing === 'isolated' || seatAmong(sharers, context).agentIndex === 0 ? bases : [],
  )
  const folders = [...new Set([...bases, ...puts.map(({ folder }) => folder)])]
  const outermost = folders.filter((folder) => !folders.some((other) => other !== folder && folder.startsWith(other)))
  const isOurs = ownNames(lane, work, collections)
  const notes: Diagnostic[] = []
  for (const folder of outermost) {
    const note = await lookAt(lane, folder, isOurs)
    if (note !== null) notes.push(note)
  }
  return notes
}

async function lookAt(lane: LaneContext, folder: string, isOurs: (uri: string) => boolean): Promise<Diagnostic | null> {
  const others: string[] = []
  let seen = 0
  try {
    for await (const batch of lane.openStore(folder).walk('')) {
      for (const name of batch) if (!isOurs(folder + name) && !isMark(name)) others.push(name)
      seen += batch.length
      if (seen >= NAMES_MAX) break
    }
  } catch (error) {
    // If the folder can't be listed, the deletes have already reported it.
    if (!isMissing(error)) return null
  }
  if (others.length === 0) return null
  const count = seen >= NAMES_MAX ? `at least ${others.length}` : others.length
  const examples = others.slice(0, EXAMPLES).join(', ') + (others.length > EXAMPLES ? ', …' : '')
  return diagnostic('OBJECTS_STAY', { count, folder, examples })
}

/** Files of the validation, of this run or another one. */
export function isMark(name: string): boolean {
  return name.startsWith('.paceline-', name.lastIndexOf('/') + 1)
}

/** Tests whether an object belongs to this run: other agents may still be deleting theirs. */
function ownNames(
  { job: { context } }: LaneContext,
  work: CleanupWork,
  collections: readonly Collection[],
): (uri: string) => boolean {
  const { runTag } = putNames(context, context.agent)
  const agents =
    work.sharing === 'isolated' ? context.agents.map((agent) => `/${agentFolder(work.sharing, agent)}`) : []
  const place = { dir: '', name: '' }
  return (uri) => {
    const cut = uri.lastIndexOf('/') + 1
    const name = uri.slice(cut)
    if (name.includes(runTag) || agents.some((folder) => uri.includes(folder))) return true
    const numbers = (name.match(/\d+/g) ?? []).map(Number)
    return collections.some((collection) =>
      numbers.some((number) => {
        if (number >= collection.count) return false
        collection.locate(number, place)
        return place.name === name && uri === `${collection.bases[collection.baseOf(number)]}${place.dir}${name}`
      }),
    )
  }
}
