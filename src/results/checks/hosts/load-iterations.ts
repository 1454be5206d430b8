/** What the judge of hosts and endpoints reads: the figures of each host in each iteration of a load. Pure. */

import {
  FINDINGS,
  type Figures,
  type IterationOutline,
  interruptionsOf,
  isMeasurement,
  LOADS,
  type RunSummary,
  type StageOutline,
  type StageSummary,
  workGroupOf,
} from '../../../criteria/mod.ts'
import { isCompared } from '../../../shared/compared-agents.ts'
import { totalRate } from '../../../shared/numbers.ts'

type Agent = StageSummary['agents'][number]

export type Latencies = Pick<Figures, 'count' | 'bytes' | 'meanUs' | 'p50Us' | 'p90Us' | 'p99Us'>

/** The requests of one host to one endpoint. */
export interface PathSample extends Latencies {
  /** Its URI, or "192.0.2.1 of http://gateway" for one of several addresses of a name. */
  readonly endpoint: string
  /** For an address: the name that it belongs to, and the kind of request. Otherwise both are empty. */
  readonly server: string
  readonly request: string
  readonly minUs: number
  /** Operations that failed in the end, and attempts that failed and were repeated. */
  readonly errors: number
  readonly retries: number
}

/** One host in one iteration. */
export interface HostSample {
  readonly name: string
  readonly stage: StageSummary
  readonly agent: Agent
  /** The same for hosts that have the same work. Only those are compared. */
  readonly work: string
  /** Operations per second. */
  readonly rate: number
  readonly mibPerSecond: number
  /** Only paths that it used, and that got the same mix of operations. */
  readonly paths: readonly PathSample[]
  /** It got this turn because it was slow before, so it is no standard for other hosts. */
  readonly isSuspect: boolean
}

/** One iteration of a load. */
export interface LoadIteration {
  readonly stage: StageSummary
  /** `together`: all hosts through all endpoints. `through`: all hosts through one endpoint. `alone`: one host. */
  readonly kind: 'together' | 'through' | 'alone'
  /** The endpoint that had this turn, as `steps` names it. Empty if all were used. */
  readonly endpoint: string
  /** The same for the iterations that go once through all hosts or endpoints. */
  readonly pass: string
  readonly samples: readonly HostSample[]
}

/**
 * Groups the iterations of a run that repeat the same load, so that their hosts can be compared. It leaves out set-ups and skipped
 * iterations. In a diagnosis, the keys are the names of its loads.
 */
export function loadsIn({ outline, stages }: Pick<RunSummary, 'outline' | 'stages'>): Map<string, LoadIteration[]> {
  const ran = new Map(stages.filter(({ skipped }) => skipped === '').map((one) => [one.sequence, one]))
  const loads = new Map<string, LoadIteration[]>()
  const add = (load: string, iteration: LoadIteration): void => {
    const iterations = loads.get(load) ?? []
    iterations.push(iteration)
    loads.set(load, iterations)
  }

  for (const planned of outline.stages) {
    const ranOfStage = planned.iterations.filter(({ sequence }) => ran.has(sequence))
    const diagnosed = outline.madeBy === 'diagnose' ? LOADS.find((load) => planned.name.startsWith(load)) : undefined

    for (const outlined of ranOfStage) {
      const stage = ran.get(outlined.sequence) as StageSummary
      ran.delete(outlined.sequence)
      if (outlined.role !== 'setup')
        add(diagnosed ?? loadKeyOf(outlined, planned, ranOfStage), loadIterationOf(stage, outlined, planned.name))
    }
  }

  // The outline lacks these, because this version can't read their plan.
  for (const stage of ran.values()) add(String(stage.sequence), loadIterationOf(stage))
  return loads
}

/** Runs and turns repeat a load, and each step of a curve is another one. `ran`: the iterations of its stage. */
function loadKeyOf(outlined: IterationOutline, planned: StageOutline, ran: readonly IterationOutline[]): string {
  const { part, steps, repeat, sequence, description, descriptionOfAll = description } = outlined
  const settings = steps.filter(({ isTurn }) => !isTurn)

  if (planned.steady !== null && repeat?.word === 'round') {
    // A disk may be fast only until its cache is full, so the rounds before the steady window clear nobody.
    const later = ran.find((one) => one.sequence === sequence + (planned.steady?.window ?? 0))
    const isEarly = later?.repeat?.word === 'round' && later.repeat.number > repeat.number
    return JSON.stringify([part, settings, isEarly])
  }

  return JSON.stringify([planned.sameWorkloadAs ?? part, settings, descriptionOfAll])
}

/**
 * Returns an iteration in the form in which hosts are compared: the rate and endpoints of each host that worked, and whether one host or
 * endpoint worked alone.
 */
export function loadIterationOf(stage: StageSummary, planned?: IterationOutline, stageName = ''): LoadIteration {
  const step = (wanted: string): string => planned?.steps.find(({ setting }) => setting === wanted)?.value ?? ''
  const endpoint = step('endpoint')
  const worker = step('agent')

  const working = stage.agents.filter((agent) => isCompared(stage, agent) && agent.ops.length > 0)
  const samples = working.map((agent) => ({
    name: agent.name,
    stage,
    agent,
    work: workOf(agent, stage, planned),
    rate: totalRate(agent.ops, (one) => one.opsPerSecond),
    mibPerSecond: totalRate(agent.ops, (one) => one.mibPerSecond),
    paths: pathsOf(agent, endpoint !== ''),
    isSuspect: /^suspect\d+$/.test(worker),
  }))

  const iteration = { stage, endpoint, samples, pass: `${stageName} ${planned?.repeat?.number}` }
  if (worker !== '') return { ...iteration, kind: 'alone' }
  return { ...iteration, kind: endpoint === '' ? 'together' : 'through' }
}

function workOf({ name, lanes, ops }: Agent, stage: StageSummary, planned?: IterationOutline): string {
  if (FINDINGS.some((kind) => kind.isUneven?.(stage))) return `only ${name}`

  // An agent may get fewer lanes than the plan asks for, and older outlines have no groups.
  return `${workGroupOf(name, planned?.otherWork)} ${lanes} ${ops.map(({ op }) => op)}`
}

function pathsOf({ endpoints = [], addresses = [], hasEndpointsAlike }: Agent, isTurnOfOne: boolean): PathSample[] {
  const used = endpoints.filter(({ ops, errors }) => ops + errors > 0)
  const areAlike = hasEndpointsAlike === true || (isTurnOfOne && used.length === 1)
  const all: typeof addresses = areAlike ? [...used, ...addresses] : addresses

  return all.map((one) => ({
    endpoint: one.address === undefined ? one.uri : `${one.address} of ${one.uri}`,
    server: one.address === undefined ? '' : one.uri,
    request: one.request ?? '',
    count: one.ops,
    bytes: one.bytes,
    errors: one.errors,
    retries: one.retries ?? 0,
    minUs: one.minUs ?? 0,
    meanUs: one.meanUs ?? 0,
    p50Us: one.p50Us ?? 0,
    p90Us: one.p90Us ?? 0,
    p99Us: one.p99Us ?? 0,
  }))
}

/**
 * Tells whether hosts can be compared in an iteration: it is a measurement, and didn't have both a command and a pause or outage. A pause
 * or outage that a command caused hits hosts unevenly.
 */
export function isComparable({ stage }: LoadIteration): boolean {
  return isMeasurement(stage) && (stage.actions.length === 0 || interruptionsOf(stage).length === 0)
}

/** `items`, divided into lists with the same key. */
export function groupsOf<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): [Item, ...Item[]][] {
  return [...Map.groupBy(items, keyOf).values()] as [Item, ...Item[]][]
}
