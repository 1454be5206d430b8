/** Makes one result folder from the files of peers that have ended. */

import { mkdtempDisposable, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { isDecided } from '../../../agent/control/plan-ends.ts'
import { witnessesOf } from '../../../agent/editions/witnesses.ts'
import { agentFolder, newFolder, readDecisions } from '../../../results/mod.ts'
import { PacelineError } from '../../../shared/errors.ts'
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

/**
 * Fetches the result files of peers that have ended into one folder below `out`, and returns the end of the run that this folder shows.
 * Throws if no peer has files, or none has started a plan.
 * `begun`: the partial folder that this command wrote while it followed the run. The fetched results replace it if they are whole and have
 * an end on which the agents agreed, unless `removePartial` keeps it.
 */
export async function collectResults(
  peers: readonly HostedPeer[],
  { runId, out }: Pick<RunOnHosts, 'runId' | 'out'>,
  begun: Outcome['results'],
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
    throw new PacelineError('NO_PLAN', what, { exitCode: 4 })
  }

  const most = await withEarlier(first, out)
  const dir = most.betterBase ?? (await newFolder(path.resolve(out, most.folder)))
  try {
    await fetchInto(dir, most, written)
  } catch (error) {
    if (most.betterBase === null) await rm(dir, { recursive: true, force: true })
    throw error
  }

  await takeOverServerRows(dir)
  const end = { ...(await endOfFolder(dir)), planId: await planIdOn(most.at) }
  if (begun === null && most.earlier !== null && most.earlier !== dir && !isDecided(end)) {
    const names = nameHosts(written.map(({ at }) => at.name))
    say(`note: these results only have what ${names} knew. What an earlier command had heard stays in ${most.earlier}`)
  }
  return begun === null || path.resolve(begun.dir) === dir ? end : await replaceBegun(begun.dir, dir, end)
}

/** Gives the fetched folder `dir` the place of the command's own partial one, if that has nothing that would be lost. */
async function replaceBegun(begun: string, dir: string, end: Outcome): Promise<Outcome> {
  if (!isDecided(end) || !end.results?.isWhole) {
    // After a power cut, it may be the only witness of the last writes.
    say(`note: what this command had heard itself stays in ${begun}`)
    return end
  }

  if (!(await removePartial(begun))) return end
  await rename(dir, begun)
  return { ...end, results: { dir: begun, isWhole: true } }
}

/**
 * Returns the error for a run that no answering host has: RUN_UNKNOWN, or NO_PEER if some hosts were silent. `again`: the command that has
 * looked for the run.
 */
export function nothingFound(
  runId: string,
  { targets, silent }: Pick<FoundRun, 'targets' | 'silent'>,
  again: string,
): PacelineError {
  if (silent.length === 0) return nothingLeft(runId, targets)

  const text = `No answer from ${nameHosts(silent)}, so run "${runId}" may still be there. Nothing was removed. Try "${again}" later`
  return new PacelineError('NO_PEER', text, { exitCode: 4 })
}

function nothingLeft(runId: string, targets: readonly string[]): PacelineError {
  const text = `Run "${runId}" has left nothing on ${nameHosts(targets) || 'any host'}`
  return new PacelineError('RUN_UNKNOWN', text, { exitCode: 4 })
}

/** Fetches the folder of the peer that knows `most`, and the reports that only the others have. */
async function fetchInto(dir: string, most: Most, written: readonly Written[]): Promise<void> {
  if (most.betterBase === null)
    await fetchFiles(most.at, ['results/*/*', 'results/*/agents/*/[0-9]*'], placeIn(dir, most.at))

  const fetchOwn = async ({ at, alone }: Written): Promise<void> => {
    const reports = `results/*/${agentFolder(at.name)}/[0-9]*`
    // What a peer did without the others doesn't fit their results, so it gets names that no report reads.
    const apart = (file: string) => path.join(dir, agentFolder(at.name), `alone_${path.posix.basename(file)}`)
    if (alone === 0) await fetchFiles(at, [reports], placeIn(dir, at))
    else if (at !== most.at || most.betterBase !== null)
      await fetchFiles(at, [reports, 'results/*/decisions.jsonl'], apart)
  }
  await fetchEach(written, fetchOwn)
  await fetchFromWitnesses(dir, most, written)
}

/** Fetches the last work of the agents whose hosts are gone. In a large plan only a few peers have it, and `most` may be none of them. */
async function fetchFromWitnesses(dir: string, most: Most, written: readonly Written[]): Promise<void> {
  const [start] = await readDecisions(dir).catch(() => [])
  const roster = start?.members ?? []
  const present = new Map(written.map((one) => [one.at.name, one]))
  const gone = roster.filter((name) => !present.has(name))

  await fetchEach(gone, async (agent) => {
    const isFetched = most.betterBase === null && witnessesOf(agent, roster, () => true).includes(most.at.name)
    if (isFetched) return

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

interface Written extends Recorded {
  readonly at: PeerFolder
}

/** The peer that knows most. Its result folder is the base of the fetched one. */
interface Most extends Written {
  /** A folder of the same plan that an earlier command has left on this machine. */
  readonly earlier: string | null
  /** That folder, if it has more decisions than the peer. It is then the base instead. */
  readonly betterBase: string | null
}

/** What each peer has recorded. The one that knows most comes first. Each decision names all agents, so the hosts only send their number. */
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
async function withEarlier(written: Written, out: string): Promise<Most> {
  await using draft = await mkdtempDisposable(path.join(out, '.paceline-'))
  await fetchFiles(written.at, ['results/*/decisions.jsonl'], (name) =>
    path.join(draft.path, ...name.split('/').slice(1)),
  )
  const earlier = await folderOfSamePlan(out, path.join(draft.path, written.folder))
  const betterBase = earlier !== null && (await readDecisions(earlier)).length > written.agreed ? earlier : null
  return { ...written, earlier, betterBase }
}
