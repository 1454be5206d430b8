/**
 * `--kill WHO@STAGE`: a peer dies at a barrier, so that users see what their plan does then. It gives its report to
 * another member without becoming ready, so the barrier is still open, and then sends the signal to itself.
 */

import { readFile } from 'node:fs/promises'
import { z } from 'zod'
import type { Log } from '../../agent/log.ts'
import type { BeforeReady } from '../../agent/observer.ts'
import { someOf } from '../../barrier/mod.ts'
import type { Mesh } from '../../mesh/mod.ts'
import { curveName, type Plan } from '../../plan/mod.ts'
import { usageError } from '../../shared/errors.ts'
import { formatMilliseconds } from '../../shared/format.ts'
import { printable } from '../../shared/width.ts'

const LEADER = 'leader'

/** What happened. It is also the field `killed` of `run --json`. */
export interface Killed {
  readonly agent: string
  readonly sequence: number
  readonly stage: string
  readonly wasLeader: boolean
  /** The next leader; null if the agent wasn't the leader, or if nobody took over. */
  readonly successor: string | null
  /** From the signal until the successor was elected. */
  readonly takeoverMs: number | null
  /** Only if it was started again: the stage in which the new process was admitted; null if it wasn't. */
  readonly returnedAt?: number | null
}

function partsOf(kill: string): { readonly who: string; readonly stage: string } {
  const cut = kill.indexOf('@')
  return { who: kill.slice(0, cut), stage: kill.slice(cut + 1) }
}

/** The flag for the peers of a plan, with the stage as its position. Throws a PacelineError `USAGE`. */
export function killOfPeers(kill: string | null, { stages, outline }: Plan, agents: readonly string[]): string | null {
  if (kill === null) return null
  const refuse = (why: string) => usageError(printable(`--kill: ${why}`))
  const { who, stage } = partsOf(kill)
  if (agents.length < 2) throw refuse('this run has only one agent, so nobody could continue. Use 3 or more')
  if (who !== LEADER && !agents.includes(who)) {
    throw refuse(`there is no agent "${who}". Choose leader, or one of ${someOf(agents)}`)
  }
  // The name of a stage, or of one of its curves, stands for its first iteration.
  const iterations = outline.stages.flatMap(({ iterations }) => iterations)
  const found =
    iterations.find(({ name }) => name === stage) ??
    iterations.find((one) => curveName(one) === stage) ??
    outline.stages.find(({ name }) => name === stage)?.iterations[0] ??
    iterations.find(({ sequence }) => `${sequence}` === stage)
  if (found !== undefined) return `${who}@${found.sequence}`
  throw refuse(`the plan has no stage "${stage}". Its stages: ${someOf(stages.map(({ name }) => name))}`)
}

/** Explains why the agent won't take part again after `--back-after`; null if it may. `kill`: from `killOfPeers`. */
export function backAfterNotice(kill: string | null, backAfter: number | null, { stages }: Plan): string | null {
  if (kill === null || backAfter === null) return null
  const [first, ...later] = stages.slice(Number(partsOf(kill).stage) - 1).map(({ spec }) => spec.barrier)
  if (first === undefined || (first.rejoinMs ?? 0) > backAfter) return null
  if (first.rejoinMs !== undefined)
    return '--back-after is not shorter than rejoin, so the others may continue without the agent'
  const isLater = first.policy !== 'all_or_nothing' && later.some(({ rejoinMs }) => rejoinMs !== undefined)
  const what = isLater ? "the others won't wait for the agent" : "the agent can't take part again"
  return `--back-after: the plan has no rejoin at that barrier, so ${what}. Add "barrier: { type: majority, rejoin: 1m }" to the plan`
}

/**
 * For a node: what its agent does before it is ready. `leader` is the peer that started the stage, so that its successor doesn't die
 * at the same barrier.
 */
export function killAtBarrier(kill: string, mesh: Mesh, log: Log): BeforeReady {
  const { who, stage: wanted } = partsOf(kill)
  let starter = ''
  mesh.onEvent((event) => {
    if (event.type === 'decided') starter = event.decision.leader
  })

  return async (plan, { sequence, status, payload }) => {
    const { stage, sequence: open } = mesh.status()
    // Under best_effort, the barrier may have been released without this agent.
    if (stage === null || sequence < open || mesh.name !== (who === LEADER ? starter : who)) return
    if (wanted !== (/^\d+$/.test(wanted) ? `${sequence}` : stage)) return

    log({ event: 'barrier.waiting', plan: plan.number, sequence, stage })
    await mesh.editions?.deposit(plan, { sequence, status, payload })
    log({ event: 'node.warning', code: 'KILLED', message: `Killing this node with SIGKILL, as --kill ${kill} asks` })
    process.kill(process.pid, 'SIGKILL')
  }
}

const logLine = z.object({
  time: z.number(),
  peer: z.string(),
  event: z.string(),
  ...z.object({ code: z.string(), leader: z.string(), stage: z.string(), name: z.string() }).partial().shape,
  ...z.object({ sequence: z.number(), offsetMs: z.number() }).partial().shape,
})
type LogLine = z.output<typeof logLine>

/** Reads the event logs of all peers. Null if nobody was killed. */
export async function killedIn(files: readonly string[]): Promise<Killed | null> {
  const logs = await Promise.all(files.map(readLog))
  const own = logs.find((log) => log.some(({ code }) => code === 'KILLED')) ?? []
  const death = own.findLast(({ code }) => code === 'KILLED')
  const { sequence, stage } = own.findLast(({ event }) => event === 'barrier.waiting') ?? {}
  if (death === undefined || sequence === undefined || stage === undefined) return null
  const wasLeader = own.findLast(({ event }) => event === 'leader.elected')?.leader === death.peer
  // All clocks are compared with that of the leader who started the stage.
  const offsetOf = (log: readonly LogLine[]): number =>
    log.findLast((line) => line.event === 'stage.started' && line.sequence === sequence)?.offsetMs ?? 0
  const diedAt = death.time + offsetOf(own)
  const [first] = logs
    .flatMap((log) => log.map((line) => ({ ...line, ms: line.time + offsetOf(log) - diedAt })))
    .filter(({ event, leader, peer, ms }) => wasLeader && event === 'leader.elected' && leader === peer && ms > 0)
    .sort((a, b) => a.ms - b.ms)
  const again = logs.flat().filter(({ peer, time }) => peer === death.peer && time > death.time)
  const admitted = again.find(
    (line) => line.event === 'agent.returned' && line.name === death.peer && (line.sequence ?? 0) >= sequence,
  )
  return {
    ...(again.length === 0 ? {} : { returnedAt: admitted?.sequence ?? null }),
    agent: death.peer,
    sequence,
    stage,
    wasLeader,
    successor: first?.peer ?? null,
    takeoverMs: first?.ms ?? null,
  }
}

/** Only the few events that matter here. A log may be missing, or end in the middle of a line. */
async function readLog(file: string): Promise<LogLine[]> {
  const lines = (await readFile(file, 'utf8').catch(() => '')).split('\n').slice(0, -1)
  const wanted = lines.filter((line) =>
    /^\{.*"event":"(node\.warning|barrier\.waiting|leader\.elected|stage\.started|node\.listening|agent\.returned)"/.test(
      line,
    ),
  )
  return wanted.flatMap((line) => logLine.safeParse(JSON.parse(line)).data ?? [])
}

export function describeKilled(killed: Killed | null): string {
  if (killed === null) return '--kill: nobody was killed, because the agent did not reach that barrier.'
  const { agent, returnedAt } = killed
  if (returnedAt === undefined) return describeDeath(killed)
  const back = returnedAt === null ? 'was started again, but was never admitted' : `came back in stage ${returnedAt}`
  return `${describeDeath(killed)} ${agent} ${back}.`
}

function describeDeath({ agent, sequence, stage, wasLeader, successor, takeoverMs }: Killed): string {
  const what = `Killed ${wasLeader ? 'the leader ' : ''}${agent} at the barrier of stage ${sequence} (${printable(stage)}).`
  if (takeoverMs !== null) return `${what} ${successor} took over after ${formatMilliseconds(takeoverMs)}.`
  return wasLeader ? `${what} Nobody took over: an election needs more than half of the agents.` : what
}
