/** Reads from the logs in a result folder what only the agents know about `--kill`: when each one died, and what it took as decided. */

import { createReadStream } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { z } from 'zod'
import { agentFolder, compareDecisionLogs, type LogComparison, OF_COMMAND } from '../../results/mod.ts'
import { jsonIn } from '../../shared/json-in.ts'
import { FOLDER_NAME, foldersIn } from './earlier-runs.ts'

/** One kill. `run --json` has it in `kills`. */
export interface Killed {
  readonly agent: string
  readonly sequence: number
  readonly stage: string
  readonly wasLeader: boolean
  /** The next leader; null if the agent wasn't the leader, or if nobody took over. */
  readonly successor: string | null
  /** From the kill until the successor was elected; null if that is unknown. */
  readonly takeoverMs: number | null
  /** From the same moment until the barrier was released or the plan aborted; null if neither happened, or the logs don't show it. */
  readonly barrierMs: number | null
  /** Only if it was started again: the stage in which the new process was admitted; null if it wasn't. */
  readonly returnedAt?: number | null
}

export interface KillLogs extends LogComparison {
  readonly kills: readonly Killed[]
}

/** Returns a function that gives the path of the agent's next decision log in `dir`: decisions.1.jsonl, decisions.2.jsonl, and so on. */
export function placesOfDecisions(dir: string, agent: string): () => string {
  let count = 0
  return () => path.join(dir, agentFolder(agent), `decisions.${++count}.jsonl`)
}

/** Reads the agents' logs in a result folder. Returns the kills of `--kill` with their times, and whether the decision logs agree. */
export async function readKillLogs(dir: string, agents: readonly string[]): Promise<KillLogs> {
  const processes: ProcessLog[] = []
  const decisionLogs = [{ owner: OF_COMMAND, files: [path.join(dir, 'decisions.jsonl')] }]

  for (const agent of agents) {
    const folder = path.join(dir, agentFolder(agent))
    // An agent whose files haven't arrived is named as unread.
    const names = await readdir(folder).catch(() => [])
    const filesLike = (pattern: RegExp) =>
      names.filter((name) => pattern.test(name)).map((name) => path.join(folder, name))

    for (const file of filesLike(/^events(\.\d+)?\.jsonl$/)) processes.push(await readProcessLog(agent, file))
    decisionLogs.push({ owner: agent, files: filesLike(/^decisions\.\d+\.jsonl$/) })
  }

  const kills = processes.flatMap((own) => deathOf(own, processes) ?? [])
  return { kills, decisions: await compareDecisionLogs(decisionLogs) }
}

/**
 * Compares the decisions in a result folder with those in the folders beside it that belong to the same start of the plan. Nodes that were
 * started in the same place have written those. Undefined if there are fewer than two.
 */
export async function readLogsBeside(dir: string): Promise<KillLogs | undefined> {
  const [out, own] = [path.dirname(dir), path.basename(dir)]
  const logIn = (name: string): string => path.join(out, name, 'decisions.jsonl')
  const runOf = (name: string): string | undefined => FOLDER_NAME.exec(name)?.[1]
  const start = await startIdIn(logIn(own))

  const others: string[] = []
  for (const name of await foldersIn(out)) {
    if (name === own || runOf(name) !== runOf(own)) continue
    if (start !== undefined && (await startIdIn(logIn(name))) === start) others.push(name)
  }
  if (others.length < 2) return undefined

  const logs = others.sort().map((name) => ({ owner: name, files: [logIn(name)] }))
  const decisions = await compareDecisionLogs([{ owner: OF_COMMAND, files: [logIn(own)] }, ...logs])
  return { kills: [], decisions, isOfFolders: true }
}

const startSchema = z.object({ id: z.string() })

/** Returns the ID of the first decision in a log. Undefined if it can't be read. */
async function startIdIn(file: string): Promise<string | undefined> {
  const stream = createReadStream(file)
  try {
    for await (const line of createInterface({ input: stream })) return startSchema.parse(jsonIn(line)).id
  } catch {
    // The folder is another user's, or its node has only just made it.
  } finally {
    stream.destroy()
  }
  return undefined
}

const logLine = z.object({
  time: z.number(),
  event: z.string(),
  ...z.object({ code: z.string(), leader: z.string(), stage: z.string(), name: z.string() }).partial().shape,
  ...z.object({ sequence: z.number(), offsetMs: z.number() }).partial().shape,
})
type LogLine = z.output<typeof logLine>

/** What matters here in the log of one process. Times are by its own clock. */
interface ProcessLog {
  readonly agent: string
  startedAt: number
  /** By sequence, for the stages that it began with all others: what to add to its times to get those of that stage's leader, ms. */
  readonly offsets: Map<number, number>
  /** By sequence: when it learned the decision of that barrier. */
  readonly decidedAt: Map<number, number>
  /** When it became the leader. */
  readonly electedAt: number[]
  /** The stage in which it took the place of an earlier process. */
  admittedIn?: number | undefined
  death?: Pick<Killed, 'sequence' | 'stage' | 'wasLeader'> & { readonly time: number }
}

/** Picks the lines of a log that are worth parsing. `node.listening` gives the start of the process, and a `node.warning` its kill. */
const WANTED =
  /"event":"(node\.(warning|listening)|barrier\.(waiting|released|aborted)|leader\.elected|stage\.started|agent\.returned)"/

/** A log may end in the middle of a line. If it can't be read, the results still list the kill, without its times. */
async function readProcessLog(agent: string, file: string): Promise<ProcessLog> {
  const texts = (await readFile(file, 'utf8').catch(() => '')).split('\n').filter((text) => WANTED.test(text))
  const lines = texts.flatMap((text) => logLine.safeParse(jsonIn(text)).data ?? [])
  const log: ProcessLog = {
    agent,
    startedAt: lines[0]?.time ?? 0,
    offsets: new Map(),
    decidedAt: new Map(),
    electedAt: [],
  }

  let isLeader = false
  // A process is killed at the barrier at which it has waited last.
  let waiting: LogLine | undefined
  for (const line of lines) {
    const { event, time, sequence = 0 } = line
    if (event === 'leader.elected') isLeader = line.leader === agent
    if (event === 'leader.elected' && isLeader) log.electedAt.push(time)
    if (event === 'barrier.released' || event === 'barrier.aborted') log.decidedAt.set(sequence, time)
    // A new process also logs the returns of the agent's earlier processes, so its own is the last.
    if (event === 'agent.returned' && line.name === agent) log.admittedIn = sequence
    if (event === 'stage.started' && sequence !== log.admittedIn) log.offsets.set(sequence, line.offsetMs ?? 0)
    if (event === 'barrier.waiting') waiting = line
    if (line.code === 'KILLED' && waiting?.sequence !== undefined) {
      log.death = { time, sequence: waiting.sequence, stage: waiting.stage ?? '', wasLeader: isLeader }
    }
  }
  return log
}

/** Returns the kill of a process with the times that the other logs give, on the leader's clock. Undefined if it wasn't killed. */
function deathOf({ agent, death, offsets }: ProcessLog, all: readonly ProcessLog[]): Killed | undefined {
  if (death === undefined) return undefined
  const { time, sequence, stage, wasLeader } = death
  const diedAt = time + (offsets.get(sequence) ?? 0)

  // Only processes that began the same stage have an offset to the same leader's clock.
  const survivors = all.filter((log) => log.agent !== agent && log.offsets.has(sequence))
  const sinceDeath = (log: ProcessLog, at: number) => ({
    by: log.agent,
    ms: at + (log.offsets.get(sequence) ?? 0) - diedAt,
  })
  const elections = survivors.flatMap((log) => log.electedAt.map((at) => sinceDeath(log, at)))
  const decidedAfterMs = survivors.flatMap((log) => {
    const at = log.decidedAt.get(sequence)
    return at === undefined ? [] : sinceDeath(log, at).ms
  })
  const elected = wasLeader ? elections.sort((a, b) => a.ms - b.ms).find(({ ms }) => ms > 0) : undefined

  const restarts = all.filter((log) => log.agent === agent && log.startedAt > time)
  const admissions = restarts.flatMap(({ admittedIn }) => admittedIn ?? [])
  return {
    agent,
    sequence,
    stage,
    wasLeader,
    successor: elected?.by ?? null,
    takeoverMs: elected?.ms ?? null,
    barrierMs: decidedAfterMs.length === 0 ? null : Math.max(0, Math.min(...decidedAfterMs)),
    ...(restarts.length > 0 && { returnedAt: admissions.length === 0 ? null : Math.min(...admissions) }),
  }
}
