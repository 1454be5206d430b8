/** The node's side of the client protocol: reads one request from each stream and answers it. */

import type { StopRequest, SubmitOutcome } from '../../barrier/mod.ts'
import { type ClientChannel, type Mesh, MeshError } from '../../mesh/mod.ts'
import { toPlanSpec } from '../../plan/mod.ts'
import { startSpreadErrorOf, startSpreadOf } from '../../results/figures/start-spread.ts'
import { withNote } from '../../results/mod.ts'
import { atMost, untilAborted } from '../../shared/system/at-most.ts'
import { now } from '../../shared/system/clock.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import type { CommandNews } from '../../work/timed-command.ts'
import {
  ALIVE_INTERVAL_MS,
  type ClientRequest,
  type Closing,
  type NodeDocument,
  type PeerStatus,
  parseRequest,
  type StageStarts,
} from './client-protocol.ts'
import type { KeptPlan, PlanFeed } from './feed.ts'
import { gatheringOf } from './gathering.ts'
import { askMembers, type MembersEnd, RELEASING_MS } from './members-written.ts'
import { parseSubmitted } from './submitted-plan.ts'
import type { TurnedAwayList } from './turned-away.ts'

export interface ServeOptions {
  readonly mesh: Mesh
  readonly feed: PlanFeed
  readonly turnedAway?: TurnedAwayList
  /** Resolves when this peer has no results of the submission's plan left to write: see `Agent.untilWritten`. */
  readonly untilWritten: (submission: string) => Promise<Closing | null>
  readonly version: string
  readonly runtime: string
  /** The submitter of a plan has told about its commands. */
  readonly onCommands: (submission: string, news: CommandNews) => void
  /** A client sent something that isn't a request. */
  readonly onRefused: (from: string, got: string) => void
  /** Serving failed, and the client wasn't the cause. */
  readonly onDefect: (error: unknown) => void
}

type SubmitRequest = Extract<ClientRequest, { type: 'submit' }>

/** Clients served at once; more are refused with BUSY. */
const CLIENTS_MAX = 64
/** Time for a client to send its request. */
const REQUEST_TIMEOUT_MS = 10_000
/** Only members learn that a plan has started. If this peer doesn't within this time, the client has to ask another one. */
const START_TIMEOUT_MS = 500
/** A client that follows from this sequence on gets no decisions, but still hears how the plan ends. */
const WITHOUT_DECISIONS = Number.POSITIVE_INFINITY
/** The exit codes that a refusal gives the client. */
const [EXIT_BAD_USAGE, EXIT_BUSY] = [2, 4]
/** Addresses in a status. */
const UNREACHED_MAX = 32

/** Makes this node answer the requests of clients, such as submit, follow, status and abort. */
export function serveClients(options: ServeOptions): void {
  let open = 0
  options.mesh.onClient((channel) => {
    open += 1
    const served =
      open > CLIENTS_MAX ? refuse(channel, 'BUSY', 'this peer is serving too many clients') : serve(channel, options)
    served
      .catch((error) => {
        // The client has disconnected, or the stream itself refused its data.
        if (!(error instanceof MeshError)) options.onDefect(error)
        return channel.close()
      })
      .catch(() => {})
      .finally(() => {
        open -= 1
      })
  })
}

/** Reads the first request on a stream, and answers it. */
async function serve(channel: ClientChannel, options: ServeOptions): Promise<void> {
  const documents = channel.documents[Symbol.asyncIterator]()
  const first = await atMost(REQUEST_TIMEOUT_MS, documents.next())
  if (first === 'late') {
    options.onRefused(channel.peer, `no data for ${REQUEST_TIMEOUT_MS} ms`)
    return await channel.close()
  }
  if (first.done === true) return
  const request = parseRequest(first.value)
  if (request === null) {
    options.onRefused(channel.peer, 'another document')
    return await refuse(channel, 'BAD_REQUEST', 'this peer does not understand the request')
  }
  const onCommands = (news: CommandNews): void => {
    if ('submission' in request && request.submission != null) options.onCommands(request.submission, news)
  }
  switch (request.type) {
    case 'submit': {
      // The user may cancel the plan before it starts.
      const laterRequests = serveLaterRequests(channel, documents, onCommands, (ending) =>
        options.mesh.withdraw(request.submission, ending),
      )
      // A client that disconnects doesn't stop its plan. Errors of the stream are handled below.
      laterRequests.catch(() => {})
      if (await submit(channel, request, options)) await laterRequests
      return
    }
    case 'follow': {
      const { feed, mesh } = options
      const record = request.submission === null ? feed.latest : feed.bySubmission(request.submission)
      if (record === null) return await sendLast(channel, { type: 'no_plan' })
      feed.follow(channel, record, request.after)
      return await serveLaterRequests(channel, documents, onCommands, (ending) => mesh.abort(ending))
    }
    case 'abort':
      if (request.submission === undefined && request.uid === undefined)
        return await abortAnyPlan(channel, request.ending, options)
      return await abortNamedPlan(channel, request, options)
    case 'written':
      return await answerWritten(channel, () => options.untilWritten(request.submission), hangUpOf(documents))
    case 'left_by':
      return await answerLeftBy(channel, askMembers(options.mesh, request.submission, new Set(request.peers)))
    case 'ended':
      noteEnded(options.mesh, request.peer, request.msAgo)
      return await channel.close()
    case 'commands':
      return await refuse(channel, 'BAD_REQUEST', 'only a client that follows a plan can tell about its commands')
    case 'try_paths':
      return await sendLast(channel, { type: 'paths', trials: await options.mesh.tryPaths(request.peers) })
    case 'editions':
      return await sendLast(channel, { type: 'editions', editions: options.feed.editionsOf(request) })
    case 'clock': {
      const leaderOffsetMs = options.mesh.status().clock?.offsetMs ?? null
      return await sendLast(channel, { type: 'clock', now: now(), leaderOffsetMs })
    }
    case 'status':
      return await sendLast(channel, { type: 'status', status: peerStatus(options) })
  }
}

/** Handles the aborts and the news of commands that a client sends while it follows a plan. Closes the stream when the client does. */
async function serveLaterRequests(
  channel: ClientChannel,
  documents: AsyncIterator<unknown>,
  onCommands: (news: CommandNews) => void,
  abortPlan: (ending: StopRequest) => void,
): Promise<void> {
  for (let next = await documents.next(); next.done !== true; next = await documents.next()) {
    const request = parseRequest(next.value)
    if (request?.type === 'abort') abortPlan(request.ending)
    if (request?.type === 'commands') onCommands(request.news)
  }
  await channel.close()
}

/** Submits a client's plan, unless this node knows it already. Returns true if the client now follows the plan. */
async function submit(channel: ClientChannel, request: SubmitRequest, options: ServeOptions): Promise<boolean> {
  const { feed } = options
  const known = feed.bySubmission(request.submission)
  const outcome =
    known === null ? await propose(channel, request, options) : ({ status: 'accepted', plan: known.plan } as const)
  if (outcome === null) return false
  await send(channel, { type: 'outcome', outcome })

  const record =
    known ?? (outcome.status === 'accepted' ? await feed.started(request.submission, START_TIMEOUT_MS) : null)
  if (record === null) await channel.close()
  else feed.follow(channel, record, request.after)
  return record !== null
}

/**
 * Checks a plan, gives it to the leader, and returns the leader's answer. Meanwhile it tells the client which agents are missing. Null if
 * the plan is wrong: the client then has the error.
 */
async function propose(
  channel: ClientChannel,
  request: SubmitRequest,
  { mesh, version }: ServeOptions,
): Promise<SubmitOutcome | null> {
  try {
    const plain = toPlanSpec(parseSubmitted(request.yaml, request.submission), request.submission, request.agents)
    const spec = withNote(plain, request.note, version)
    using _gathering = setInterval(() => {
      send(channel, { type: 'alive', leaderless: null, gathering: gatheringOf(spec, mesh) }).catch(() => {})
    }, ALIVE_INTERVAL_MS)

    const answer = outcomeOf(mesh, request.submission)
    mesh.submit(spec)
    return await answer
  } catch (error) {
    const { code, message } = describeFailure(error)
    await refuse(channel, code, message)
    return null
  }
}

/** Aborts whatever plan runs here, or withdraws those that wait for agents. The client then hears how the plan ends. */
async function abortAnyPlan(channel: ClientChannel, ending: StopRequest, { mesh, feed }: ServeOptions): Promise<void> {
  const { plan, sequence, submissions } = mesh.status()
  if (sequence === 0 && submissions.length > 0) {
    for (const submission of submissions) mesh.withdraw(submission, ending)
    return await sendLast(channel, { type: 'withdrawn' })
  }
  const record = feed.latest
  if (plan === null) return await sendLast(channel, { type: 'no_plan' })
  mesh.abort(ending)
  await send(channel, { type: 'aborting', plan })
  if (record !== null && record.plan.uid === plan.uid) feed.follow(channel, record, WITHOUT_DECISIONS)
  else await channel.close()
}

/** Tells the core that a launcher has seen a member's process end. */
function noteEnded(mesh: Mesh, peer: string, msAgo: number | undefined): void {
  const member = mesh.status().members.find((one) => one.peer === peer)
  if (member !== undefined) mesh.noteEvidence(member, { kind: 'gone', msAgo })
}

/** Aborts only the plan that the request names. Also says how that plan has ended, if it is over here. */
async function abortNamedPlan(
  channel: ClientChannel,
  { submission, uid, ending }: Extract<ClientRequest, { type: 'abort' }>,
  { mesh, feed }: ServeOptions,
): Promise<void> {
  const record = submission === undefined ? feed.byUid(uid) : feed.bySubmission(submission)
  if (record === null) return await sendLast(channel, { type: 'no_plan' })

  if (mesh.status().plan?.uid === record.plan.uid) mesh.abort(ending)
  feed.follow(channel, record, WITHOUT_DECISIONS)
}

/** Returns this node's answer to a status request: its state in the agreement, its peers, its latest plan and its progress. */
export function peerStatus({ mesh, feed, turnedAway, version, runtime }: ServeOptions): PeerStatus {
  const record = feed.latest
  const own = feed.progressOf(mesh.peerId)
  const unreached = mesh.unreached().slice(0, UNREACHED_MAX)
  const refused = turnedAway?.recent() ?? []
  const core = mesh.status()
  // The command asks every agent, so a list of all from each would grow with the square of their number.
  const peers = mesh.peers().filter(({ isUnlinked }) => !isUnlinked)
  const listed = new Set(peers.map(({ peerId }) => peerId))
  return {
    core: { ...core, peers: core.peers.filter(({ member }) => listed.has(member.peer)) },
    ...(own === null ? {} : { work: { sequence: own.sequence, progress: own.progress } }),
    peers,
    ...(unreached.length > 0 && { unreached }),
    ...(refused.length > 0 && { turnedAway: refused }),
    version,
    runtime,
    plan:
      record === null
        ? null
        : {
            number: record.plan.number,
            stages: record.start.spec.stages.map((stage) => stage.name),
            status: record.finished?.status ?? 'running',
            starts: startsOf(record),
          },
  }
}

function startsOf({ start, decisions }: KeptPlan): StageStarts[] {
  return decisions
    .filter(({ decision }) => decision.sequence > 0)
    .map(({ decision }) => ({
      sequence: decision.sequence,
      stage: start.spec.stages[decision.sequence - 1]?.name ?? '',
      spreadMs: startSpreadOf(decision),
      errorMs: startSpreadErrorOf(decision),
    }))
}

async function refuse(channel: ClientChannel, code: string, message: string): Promise<void> {
  await sendLast(channel, { type: 'error', code, message, exit: code === 'BUSY' ? EXIT_BUSY : EXIT_BAD_USAGE })
}

/** Returns a signal that fires when a client that has nothing more to say closes its stream. */
function hangUpOf(documents: AsyncIterator<unknown>): AbortSignal {
  const hungUp = new AbortController()
  const abort = (): void => hungUp.abort()
  documents.next().then(abort, abort)
  return hungUp.signal
}

/** Sends `releasing` while the agent removes its lock files, and then `written`. It ends early if the client hangs up. */
async function answerWritten(
  channel: ClientChannel,
  next: () => Promise<Closing | null>,
  hungUp: AbortSignal,
): Promise<void> {
  for (;;) {
    const closing = await untilAborted(hungUp, next())
    if (closing === 'late' || closing === null) return await channel.close()
    if (closing.type === 'written') return await sendLast(channel, closing)
    await send(channel, closing)
  }
}

/** Sends the lock files that other members have left, once all have answered. */
async function answerLeftBy(channel: ClientChannel, asked: Promise<MembersEnd>): Promise<void> {
  while ((await atMost(RELEASING_MS, asked)) === 'late') await send(channel, { type: 'releasing' })
  await sendLast(channel, { type: 'left', left: (await asked).left })
}

async function sendLast(channel: ClientChannel, document: NodeDocument): Promise<void> {
  await send(channel, document)
  await channel.close()
}

function send(channel: ClientChannel, document: NodeDocument): Promise<void> {
  return channel.send(document)
}

/** Waits for the leader's answer to a submission. */
function outcomeOf(mesh: Mesh, submission: string): Promise<SubmitOutcome> {
  const { promise, resolve } = Promise.withResolvers<SubmitOutcome>()
  const stopListening = mesh.onEvent((event) => {
    if (event.type === 'submit_outcome' && event.submission === submission) resolve(event.outcome)
    // If it was submitted to another peer, the start of the plan is the answer.
    if (event.type === 'decided' && event.decision.kind === 'start' && event.decision.spec.submission === submission) {
      resolve({ status: 'accepted', plan: event.decision.plan })
    }
  })
  return promise.finally(stopListening)
}
