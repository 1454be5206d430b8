/** The check `client_had_room`: no agent was held back by its threads, the CPUs that it may use, or its CPU quota. Pure. */

import { type Cause, causeOf, metricOf, resultOf, type StageSummary } from '../../criteria/mod.ts'
import { CPU_FULL, type CpuRoom, JUDGED_SECONDS_MIN, THROTTLED_MAX } from '../../work/results/evidence.ts'
import { type Agent, judgeAgents } from './by-agent.ts'
import type { Checked } from './iteration.ts'

/** Causes that agents report, and that are evidence against the check. */
const OF_THREADS = /THREAD_BUSY$|^LANES_IDLE$/
const OF_CPUS = /^CPU_SATURATED/

/**
 * At a fixed rate, an operation that starts less late than this hasn't waited for a CPU, ms. Slow operations before it delay it too,
 * so the limit is generous, unless a quota is known to have stopped the agent.
 */
const WAIT_MS_MAX = { usual: 100, throttled: 20 }

/**
 * Returns the causes of the check `client_had_room`: for each agent of a measured iteration, whether its threads, CPUs or CPU quota held it
 * back.
 */
export function clientHadRoom(iteration: Checked): Cause[] {
  const { stage, causes, overload } = iteration
  const causesOf = causesByAgent(causes)
  // Stages that ask whether data was lost don't measure speed, and don't watch the CPUs.
  const isAboutSpeed = metricOf(stage.metrics[0] ?? 'ops')?.ofOp !== undefined
  // Latencies include the wait, so one that is as long as the limit of a curve may be what broke it.
  const harmfulMs = overload && stage.limit ? stage.limit.p99Us / 1000 : Number.POSITIVE_INFINITY
  return judgeAgents('client_had_room', iteration, (agent) => {
    const own = roomOf(agent, causesOf(agent), harmfulMs)
    return agent.room === undefined && !isAboutSpeed && resultOf(own) === 'unchecked' ? [] : [own]
  })
}

/** Returns the cause that decides `client_had_room` for each agent that has worked, whether or not the check counts for this iteration. */
export function roomCausesOf({ agents, causes }: StageSummary): Cause[] {
  const causesOf = causesByAgent(causes)
  return agents
    .filter(({ ops }) => ops.some(({ count }) => count > 0))
    .map((agent) => ({ ...roomOf(agent, causesOf(agent), Number.POSITIVE_INFINITY), agents: [agent.name] }))
}

function causesByAgent(causes: readonly Cause[]): (agent: Agent) => Cause[] {
  const byAgent = Map.groupBy(
    causes.flatMap((cause) => cause.agents.map((name) => ({ name, cause }))),
    ({ name }) => name,
  )
  return ({ name }) => byAgent.get(name)?.map(({ cause }) => cause) ?? []
}

function roomOf(agent: Agent, own: readonly Cause[], harmfulMs: number): Cause {
  const { room, seconds } = agent
  const { busy = null, throttled = null } = room ?? {}
  const waitedMs = longestWaitOf(agent, own) ?? Number.POSITIVE_INFINITY
  const isLong = seconds >= JUDGED_SECONDS_MIN
  const isThrottled = isLong && throttled !== null && throttled >= THROTTLED_MAX
  const limit = Math.min(harmfulMs, WAIT_MS_MAX[isThrottled ? 'throttled' : 'usual'])
  if (waitedMs < limit) {
    const waited = { limit: limit / 1000, value: waitedMs / 1000, unit: 's' } as const
    return causeOf('NO_OPERATION_WAITED', { ms: Math.ceil(waitedMs) }, waited)
  }
  if (isThrottled) {
    const quota = room?.quota == null ? undefined : Number(room.quota.toFixed(2))
    return causeOf('CLIENT_THROTTLED', { quota, percent: Math.round(100 * throttled) })
  }
  if ((isLong && busy !== null && busy >= CPU_FULL) || own.some(({ code }) => OF_CPUS.test(code)))
    return saturated(room)
  const thread = own.find(({ code }) => OF_THREADS.test(code))
  if (thread !== undefined) {
    const code = thread.code === 'LANES_IDLE' ? 'CLIENT_LANES_IDLE' : 'CLIENT_THREAD_BUSY'
    return causeOf(code, { percent: Number(thread.values.percent), ...usefulThreads(agent) })
  }
  if (room === undefined) return causeOf('ROOM_NOT_REPORTED', {})
  if (!isLong) return causeOf('TOO_SHORT_FOR_CPU', { seconds: JUDGED_SECONDS_MIN })
  if (busy === null) return causeOf('CPU_UNREADABLE', {})
  if (throttled === null) return causeOf('QUOTA_UNREADABLE', {})
  if (room.seesThreads === false) return causeOf('THREADS_UNSEEN', {})
  const used = { limit: 100 * CPU_FULL, value: 100 * busy, unit: '%' } as const
  return causeOf('CPU_TO_SPARE', { percent: Math.round(used.value) }, used)
}

/** Only at a fixed rate. Format 3 has no `room`, but its `lagMs` also shows whether busy CPUs held an operation back. */
function longestWaitOf({ room, latencyFrom, lagMs }: Agent, own: readonly Cause[]): number | undefined {
  if (room !== undefined) return room.waitedMs

  const hadBusyCpus = own.some(({ code }) => OF_CPUS.test(code))
  return hadBusyCpus && latencyFrom === 'intended_start' ? lagMs : undefined
}

/** More threads only help on object storage, and only if each gets a lane and a CPU. */
function usefulThreads({ requestThreads: threads, lanes = 0, room }: Agent) {
  const cpus = Math.floor(Math.min(room?.cpus ?? 0, room?.quota ?? Number.POSITIVE_INFINITY))
  const useful = Math.min(cpus, lanes)
  if (threads === undefined) return null
  return threads < useful ? { threads, cpus, useful } : { threads }
}

function saturated(room: CpuRoom | undefined): Cause {
  const { cpus = null, hostCpus = null } = room ?? {}
  if (cpus === null || hostCpus === null || cpus >= hostCpus) return causeOf('CLIENT_SATURATED', {})
  return causeOf('CLIENT_CONFINED', { cpus, hostCpus })
}
