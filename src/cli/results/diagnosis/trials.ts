/** Reads what a diagnosis has measured from its summary. Pure. */

import { CPU_FULL, isOfOneHost, THROTTLED_MAX } from '../../../io/mod.ts'
import {
  DIAGNOSIS,
  LOADS,
  type LoadName,
  type Pass,
  type RunSummary,
  type StageSummary,
  stageOfPass,
} from '../../model/mod.ts'
import { endpointNames } from '../../shared/endpoint-names.ts'
import { sum } from '../../shared/numbers.ts'
import { LIMITS } from '../checks/hosts/compare.ts'

/** One host in one iteration. */
export interface HostSample {
  readonly name: string
  /** Operations per second. */
  readonly rate: number
  readonly mibPerSecond: number
  /** Mean latency by endpoint, µs. */
  readonly times: ReadonlyMap<string, number>
  /** Other hosts are compared with it. That is every host, unless only suspects and typical hosts ran. */
  readonly isTypical: boolean
  /** `full`: its CPUs, or a thread that sends its requests. */
  readonly cpu: 'throttled' | 'full' | 'spare' | 'unknown'
  readonly quota: number | null
  readonly network: StageSummary['agents'][number]['network']
  /** Share of its packets with signs of loss, in the worse direction. */
  readonly loss: number
  /** It works on a file system that no other host can mount, so it may not use its link at all. */
  readonly hasOwnDisk: boolean
}

/** One load in all passes. Only hosts that stayed to the end are in it. */
export interface Trial {
  readonly load: LoadName
  /** The first and the last pass. */
  readonly together: readonly [readonly HostSample[], readonly HostSample[]]
  /** By endpoint: all hosts through it. Empty with one endpoint. */
  readonly through: ReadonlyMap<string, readonly HostSample[]>
  readonly alone: readonly HostSample[]
  readonly again: readonly HostSample[]
  /** Why its figures say nothing about the speed of the storage; null if they do. */
  readonly flaw: 'errors' | 'cache' | null
}

type Measured = Pick<RunSummary, 'outline' | 'stages'>

/** Agents that were lost or excluded before the last measurement had ended. */
export function lostIn({ stages }: Measured): string[] {
  const last = stages.findLastIndex(({ name }) => LOADS.some((load) => name.startsWith(load)))
  return [...new Set(stages.slice(0, last + 1).flatMap(({ excluded }) => excluded.map(({ name }) => name)))]
}

/** The loads that ran to their end. None if the plan is no diagnosis. */
export function trialsIn(run: Measured): Trial[] {
  const { outline } = run
  if (outline.name !== DIAGNOSIS) return []
  const uris = outline.targets ?? []
  const names = new Map(endpointNames(uris).map((name, at) => [uris[at], name]))
  const lost = lostIn(run)
  const ran = new Map(
    run.stages.flatMap((one) => (one.skipped || one.outcome === 'aborted' ? [] : [[one.sequence, one]])),
  )
  return LOADS.flatMap((load): Trial[] => {
    const passOf = (pass: Pass) =>
      (outline.stages.find(({ name }) => name === stageOfPass(load, pass))?.iterations ?? []).flatMap((one) => {
        const stage = ran.get(one.sequence)
        if (stage === undefined) return []
        const value = one.steps[0]?.value ?? ''
        const agents = stage.agents.filter(({ name }) => !lost.includes(name))
        const workers = agents.filter(({ seconds }) => seconds > 0)
        const samples = workers.map((agent) => sampleOf(agent, stage, names, !/^suspect\d+$/.test(value)))
        return { value, samples, flaw: flawOf(agents, stage) }
      })
    const [together, through, alone] = [passOf('together'), passOf('through'), passOf('alone')]
    const [again, last] = [passOf('again'), passOf('together-again')]
    if (together[0] === undefined || last[0] === undefined) return []
    return [
      {
        load,
        together: [together[0].samples, last[0].samples],
        through: new Map(through.map(({ value, samples }) => [value, samples])),
        alone: alone.flatMap(({ samples }) => samples),
        again: again.flatMap(({ samples }) => samples),
        flaw: [together, through, alone, again, last].flat().find(({ flaw }) => flaw !== null)?.flaw ?? null,
      },
    ]
  })
}

function flawOf(agents: StageSummary['agents'], { causes }: StageSummary): Trial['flaw'] {
  const hasFailed = ({ status, ops }: StageSummary['agents'][number]): boolean =>
    status === 'failed' || sum(ops, (one) => one.errors) > LIMITS.errors * sum(ops, (one) => one.count + one.errors)
  if (agents.some(hasFailed)) return 'errors'
  return causes.some(({ code }) => code === 'READ_FROM_MEMORY') ? 'cache' : null
}

function sampleOf(
  { name, ops, endpoints = [], room, network, reach }: StageSummary['agents'][number],
  { causes }: StageSummary,
  names: ReadonlyMap<string | undefined, string>,
  isTypical: boolean,
): HostSample {
  const { busy = null, throttled = null, quota = null, seesThreads = true } = room ?? {}
  const isFull =
    (busy ?? 0) >= CPU_FULL ||
    causes.some(({ code, agents }) => /THREAD_BUSY$|^CPU_SATURATED/.test(code) && agents.includes(name))
  const isKnown = busy !== null && throttled !== null && seesThreads
  const shareOf = (part?: number | null, all?: number | null): number => (part && all ? Math.min(1, part / all) : 0)
  return {
    ...{ name, isTypical, quota, network },
    rate: sum(ops, (one) => one.opsPerSecond),
    mibPerSecond: sum(ops, (one) => one.mibPerSecond),
    times: new Map(endpoints.flatMap(({ uri, meanUs }) => (meanUs ? [[names.get(uri) ?? uri, meanUs]] : []))),
    cpu: (throttled ?? 0) >= THROTTLED_MAX ? 'throttled' : isFull ? 'full' : isKnown ? 'spare' : 'unknown',
    hasOwnDisk: reach?.fileSystems.some(isOfOneHost) ?? false,
    loss: Math.max(
      shareOf(network?.retransmitted, network?.sentPackets),
      shareOf(network?.outOfOrder, network?.receivedPackets),
    ),
  }
}
