/**
 * Makes one result folder from the files of peers that have ended. It begins with the folder of the best peer, the one with the most
 * agreed decisions. It adds each peer's own reports, and then those of agents whose hosts are gone, from the peers that have copies.
 */

import { mkdtempDisposable, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { isDecided } from '../../../agent/control/plan-ends.ts'
import { witnessesOf } from '../../../agent/editions/witnesses.ts'
import { agentFolder, newFolder, readDecisions } from '../../../results/mod.ts'
import { PacelineError } from '../../../shared/errors.ts'
import { EXIT_UNAVAILABLE } from '../../../shared/exit-codes.ts'
import { fewAtOnce } from '../../../shared/few-at-once.ts'
import { endOfFolder, folderOfSamePlan } from '../../session/earlier-results.ts'
import type { Outcome } from '../../session/outcome.ts'
import { removePartial } from '../../session/partial-results.ts'
import { takeOverServerRows } from '../../session/server-reading.ts'
import { say } from '../../terminal/say.ts'
import type { FoundRun } from './find-run.ts'
import { nameHosts } from './host-list.ts'
import type { HostedPeer } from './hosted-peer.ts'
import { placeIn, type RunOnHosts } from './leave-hosts.ts'
import { fetchFiles, type PeerFolder, planIdOn, type Recorded, recordedBy } from './peer-folder.ts'

const FETCHES_AT_ONCE = 32

/** A peer that has a result folder. Of its decisions, `agreed` were made by the group, and `alone` without the others. */
interface Written extends Recorded {
  readonly at: PeerFolder
}

interface BestPeer extends Written {
  /** A folder of the same plan that an earlier command has left on this machine. */
  readonly earlier: string | null
  /** That folder, if it has more decisions than the peer. The reports are then added to it, and not to a copy of the peer's folder. */
  readonly betterBase: string | null
}

/**
 * Fetches the result files of peers that have ended into one folder below `out`, and returns the end of the run that this folder shows.
 * Throws if no peer has files, or none has started a plan.
 * `partial`: the folder that this command wrote while it followed the run. The fetched results replace it if they are whole and have
 * an end on which the agents agreed, unless `removePartial` keeps it.
 */
export async function collectResults(
  peers: readonly HostedPeer[],
  { runId, out }: Pick<RunOnHosts, 'runId' | 'out'>,
  partial: Outcome['results'],
): Promise<Outcome> {
  // Of two peers with the same decisions, one may have been killed before it had completed its files.
  const rank = ({ state }: HostedPeer): number => (state === 'decided' ? 0 : 1)
  const answering = peers.filter(({ hasFiles }) => hasFiles).sort((a, b) => rank(a) - rank(b))
  const targets = peers.map(({ target }) => target)
  if (answering.length === 0) throw nothingLeft(runId, targets)

  const written = await writtenBy(answering.map(({ at }) => at))
  const [first] = written
  if (first === undefined) {
    const what = `The peers of run "${runId}" never started a plan: see ${answering[0]?.at.folder} on their hosts`
    throw new PacelineError('NO_PLAN', what, { exitCode: EXIT_UNAVAILABLE })
  }

  const best = await withEarlier(first, out)
  const dir = best.betterBase ?? (await newFolder(path.resolve(out, best.folder)))
  try {
    await fetchInto(dir, best, written)
  } catch (error) {
    if (best.betterBase === null) await rm(dir, { recursive: true, force: true })
    throw error
  }

  await takeOverServerRows(dir)
  const end = { ...(await endOfFolder(dir)), planId: await planIdOn(best.at) }
  const hasOtherFolder = best.earlier !== null && best.earlier !== dir
  if (partial === null && hasOtherFolder && !isDecided(end)) {
    const names = nameHosts(written.map(({ at }) => at.name))
    say(`note: these results only have what ${names} knew. What an earlier command had heard stays in ${best.earlier}`)
  }
  return partial === null || path.resolve(partial.dir) === dir ? end : await replacePartial(partial.dir, dir, end)
}

/** Gives the fetched folder `dir` the place of the command's own partial one, if that has nothing that would be lost. */
async function replacePartial(partial: string, dir: string, end: Outcome): Promise<Outcome> {
  if (!isDecided(end) || !end.results?.isWhole) {
    // After a power cut, it may be the only record of the last writes.
    say(`note: what this command had heard itself stays in ${partial}`)
    return end
  }

  if (!(await removePartial(partial))) return end
  await rename(dir, partial)
  return { ...end, results: { dir: partial, isWhole: true } }
}

/** Returns RUN_UNKNOWN for a run that no host has, or NO_PEER if some hosts were silent. `again`: the command that has looked for it. */
export function nothingFound(
  runId: string,
  { targets, silent }: Pick<FoundRun, 'targets' | 'silent'>,
  again: string,
): PacelineError {
  if (silent.length === 0) return nothingLeft(runId, targets)

  const text = `No answer from ${nameHosts(silent)}, so run "${runId}" may still be there. Nothing was removed. Try "${again}" later`
  return new PacelineError('NO_PEER', text, { exitCode: EXIT_UNAVAILABLE })
}

function nothingLeft(runId: string, targets: readonly string[]): PacelineError {
  const text = `Run "${runId}" has left nothing on ${nameHosts(targets) || 'any host'}`
  return new PacelineError('RUN_UNKNOWN', text, { exitCode: EXIT_UNAVAILABLE })
}

/** Fetches the folder of the best peer, and the reports that only the others have. */
async function fetchInto(dir: string, best: BestPeer, written: readonly Written[]): Promise<void> {
  if (best.betterBase === null)
    await fetchFiles(best.at, ['results/*/*', 'results/*/agents/*/[0-9]*'], placeIn(dir, best.at))

  const fetchOwn = async ({ at, alone }: Written): Promise<void> => {
    const reports = `results/*/${agentFolder(at.name)}/[0-9]*`
    // What a peer did without the others doesn't fit their results, so it gets names that no report reads.
    const placeOfAlone = (file: string) => path.join(dir, agentFolder(at.name), `alone_${path.posix.basename(file)}`)
    const isInBase = at === best.at && best.betterBase === null
    if (alone === 0) await fetchFiles(at, [reports], placeIn(dir, at))
    else if (!isInBase) await fetchFiles(at, [reports, 'results/*/decisions.jsonl'], placeOfAlone)
  }
  await fetchEach(written, fetchOwn)
  await fetchFromWitnesses(dir, best, written)
}

/** Fetches the last work of the agents whose hosts are gone. In a large plan only a few peers have it, and `best` may be none of them. */
async function fetchFromWitnesses(dir: string, best: BestPeer, written: readonly Written[]): Promise<void> {
  const [start] = await readDecisions(dir).catch(() => [])
  const roster = start?.members ?? []
  const present = new Map(written.map((one) => [one.at.name, one]))
  const gone = roster.filter((name) => !present.has(name))

  await fetchEach(gone, async (agent) => {
    const isInBase = best.betterBase === null && witnessesOf(agent, roster, () => true).includes(best.at.name)
    if (isInBase) return

    const witnesses = witnessesOf(agent, roster, (name) => present.get(name)?.alone === 0)
    for (const { at } of witnesses.flatMap((name) => present.get(name) ?? [])) {
      await fetchFiles(at, [`results/*/${agentFolder(agent)}/[0-9]*`], placeIn(dir, at))
    }
  })
}

/** Waits for all fetches even if one fails: the caller then removes the folder, so none may still write into it. */
async function fetchEach<T>(items: readonly T[], fetch: (item: T) => Promise<void>): Promise<void> {
  const inTurn = fewAtOnce(FETCHES_AT_ONCE)
  const fetches = await Promise.allSettled(items.map((item) => inTurn(() => fetch(item))))
  for (const fetched of fetches) if (fetched.status === 'rejected') throw fetched.reason
}

/** What each peer has recorded. The best one comes first. Each decision names all agents, so the hosts only send their number. */
async function writtenBy(peers: readonly PeerFolder[]): Promise<Written[]> {
  const written = await Promise.all(
    peers.map(async (at): Promise<Written[]> => {
      const recorded = await recordedBy(at)
      return recorded === null ? [] : [{ ...recorded, at }]
    }),
  )
  return written.flat().sort((a, b) => b.agreed - a.agreed || b.alone - a.alone)
}

/** Looks in `out` for an earlier folder of this peer's plan. */
async function withEarlier(written: Written, out: string): Promise<BestPeer> {
  await using draft = await mkdtempDisposable(path.join(out, '.paceline-'))
  await fetchFiles(written.at, ['results/*/decisions.jsonl'], (name) =>
    path.join(draft.path, ...name.split('/').slice(1)),
  )
  const earlier = await folderOfSamePlan(out, path.join(draft.path, written.folder))
  const betterBase = earlier !== null && (await readDecisions(earlier)).length > written.agreed ? earlier : null
  return { ...written, earlier, betterBase }
}
