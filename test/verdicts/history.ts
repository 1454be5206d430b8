/** Makes the history of a storage from a seed, with the plan that tests it. Times are ms from the start of a run's load. */

import { Prng } from '../sim/prng.ts'
import { type CutOff, withCutOff } from './cut-off.ts'
import { type Kill, withKills } from './kills.ts'
import { type SMALL_SHARE, withSmallShare } from './small-shares.ts'

export const STAGES = ['execute', 'integrity', 'consistency'] as const

/** With their weights. */
const STORIES = {
  'no fault': 1,
  'a command without effect': 1,
  heals: 5,
  'heals too slowly': 2,
  'heals in part': 3,
  'never heals': 3,
  'before the command': 2,
  'a second fault': 2,
  'without a command': 2,
  'the command fails': 1,
  'the command never runs': 1,
  'the command outlasts the load': 1,
  'wrong data': 2,
} as const
/** Stories that are about the length of a pause. Their loads are quick enough to measure it, and their limits are close to it. */
const MEASURED_STORIES = ['endpoints return one by one', 'faults in a row'] as const
export type Story =
  'the command acts minutes late' | typeof SMALL_SHARE | keyof typeof STORIES | (typeof MEASURED_STORIES)[number]

export interface Fault {
  readonly effect: 'errors' | 'hangs' | 'wrong data'
  /** Of the objects, 0..1. A smaller share is a part of a larger one. */
  readonly share: number
  /** The share is one of the requests, which are chosen at random. */
  readonly isRandom?: true
  /** Null: all agents. */
  readonly agent: string | null
  /** From 0. Missing: all endpoints. */
  readonly endpoint?: number
  readonly fromMs: number
  /** Infinite if it never heals. */
  readonly untilMs: number
}

/** One run or turn of the stage. */
export interface Run {
  readonly faults: readonly Fault[]
  readonly commandMs: number
  /** Null: the command can't be started. */
  readonly exitCode: number | null
}

export interface History {
  readonly seed: number
  readonly stage: (typeof STAGES)[number]
  readonly story: Story
  /** `lateMs`: how much later than agreed it starts. */
  readonly agents: readonly { readonly name: string; readonly lateMs: number }[]
  readonly runs: readonly Run[]
  /** The run in which the story happens. */
  readonly eventful: number
  readonly kills: readonly Kill[]
  readonly cutOff?: CutOff
  readonly takesTurns: boolean
  readonly durationMs: number
  readonly commandAtMs: number | null
  /** A second command, which ends the fault. */
  readonly repairAtMs: number | null
  readonly commandOn: string
  /** Of each agent. If it isn't fixed, the latency of the storage sets it. */
  readonly rate: number
  readonly isFixed: boolean
  readonly lanes: number
  readonly endpoints: number
  /** That gets choose from. */
  readonly objects: number
  readonly opTimeoutMs: number
  readonly limits: { readonly pause_below?: number; readonly recovery_below?: number }
  readonly verifies: boolean
  /** Gets choose among a few objects again and again. Puts never use a name twice. */
  readonly ops: readonly ('get' | 'put')[]
  readonly promises: readonly string[]
  /** What a failing request gets: an HTTP status, or the code of a failed connection. */
  readonly error: number | string
}

const NEVER = Number.POSITIVE_INFINITY
/** Every fault that heals is far within the first limit. One of SLOW_MS or more is far beyond the second. */
const LIMIT_MS = { wide: 30_000, tight: 1500 }
const SLOW_MS = 3500
const MEASURED_EVERY = 7
const KILLS_EVERY = 5
const CUT_OFF_EVERY = 13
const SMALL_SHARE_EVERY = 29
const VERY_LATE_EVERY = 101
const PROMISES = ['exclusive_create', 'compare_and_swap', 'read_after_write', 'list_after_write', 'atomic_replace']

export function historyOf(seed: number): History {
  const history = judgedHistoryOf(seed)
  if (seed % VERY_LATE_EVERY === 0) return veryLate(history)
  if (seed % MEASURED_EVERY === 0) return measured(history)
  if (seed % CUT_OFF_EVERY === 0 && history.stage === 'execute') return withCutOff(history)
  if (seed % KILLS_EVERY === 0 && history.stage === 'execute') return withKills(history)
  return seed % SMALL_SHARE_EVERY === 0 && history.stage === 'execute' ? withSmallShare(history) : history
}

export const isMeasured = ({ story }: History): boolean => MEASURED_STORIES.some((one) => one === story)

/** The fault shows a little less or a little more than five minutes after its command. One slow agent keeps that cheap. */
function veryLate(history: History): History {
  const fromMs = history.seed % 2 === 0 ? 295_000 : 310_000
  const fault: Fault = { effect: 'errors', share: 1, agent: null, fromMs, untilMs: fromMs + 3000 }

  return {
    ...history,
    stage: 'execute',
    story: 'the command acts minutes late',
    agents: history.agents.slice(0, 1),
    runs: [{ faults: [fault], commandMs: 20, exitCode: 0 }],
    eventful: 0,
    takesTurns: false,
    durationMs: fromMs + 10_000,
    commandAtMs: 3000,
    repairAtMs: null,
    commandOn: 'a',
    rate: 12,
    limits: { pause_below: LIMIT_MS.wide },
  }
}

/** One command lasts as long as all the faults, so only their lengths decide. */
function measured(history: History): History {
  const random = new Prng(~history.seed)
  const story = random.pick(MEASURED_STORIES)
  const endpoints = random.int(story === 'faults in a row' ? 1 : 2, 3)
  const stage = random.chance(0.75) ? 'execute' : 'integrity'
  // A short calm has too few successes to tell two partial faults from one. In an integrity stage it may have hardly any reads.
  const isQuick = stage === 'execute' && random.chance(0.4)
  const atMs = 2000
  const faults: Fault[] = []
  let untilMs = atMs
  for (let left = story === 'faults in a row' ? random.int(2, 3) : random.int(1, 2); left > 0; left--) {
    const fromMs = untilMs + (isQuick ? 600 : random.int(2000, 4000))
    faults.push(
      ...(story === 'faults in a row' ? [oneOfRow(random, fromMs, isQuick)] : returns(random, fromMs, endpoints)),
    )
    untilMs = Math.max(...faults.map((one) => one.untilMs))
  }

  const longestMs = Math.max(...faults.map((one) => one.untilMs - one.fromMs))
  return {
    ...history,
    stage,
    story,
    agents: history.agents.slice(0, 2),
    runs: [{ faults, commandMs: untilMs - atMs, exitCode: 0 }],
    eventful: 0,
    takesTurns: false,
    durationMs: 1000 * Math.ceil(untilMs / 1000 + 3),
    commandAtMs: atMs,
    repairAtMs: null,
    commandOn: 'a',
    rate: random.pick([50, 100]),
    isFixed: true,
    lanes: random.pick([4, 16, 64]),
    endpoints,
    objects: random.pick([20, 200]),
    opTimeoutMs: 20_000,
    limits: { pause_below: Math.max(LIMIT_MS.tight, longestMs + random.pick([-500, 500])) },
    verifies: false,
  }
}

function oneOfRow(random: Prng, fromMs: number, isTotal: boolean): Fault {
  return {
    effect: random.pick(['errors', 'errors', 'hangs']),
    share: isTotal ? 1 : random.pick([1, 0.5]),
    agent: null,
    fromMs,
    untilMs: fromMs + random.pick([700, random.int(1500, 4000), random.int(1500, 4000)]),
  }
}

/** All endpoints stop answering at once. The first may be back so soon that there is no pause. */
function returns(random: Prng, fromMs: number, endpoints: number): Fault[] {
  return Array.from({ length: endpoints }, (_, endpoint) => {
    const untilMs = fromMs + random.int(endpoint === 0 ? 0 : 1500, 7000)
    return { effect: 'hangs', share: 1, agent: null, endpoint, fromMs, untilMs }
  })
}

function judgedHistoryOf(seed: number): History {
  const random = new Prng(seed)
  const stage = random.weighted<History['stage']>([
    ['execute', 12],
    ['integrity', 1],
    ['consistency', 1],
  ])
  const story = random.weighted(Object.entries(STORIES) as [keyof typeof STORIES, number][])
  const count = random.pick(stage === 'consistency' ? [2, 2, 2, 3] : [1, 1, 1, 2, 2, 3])
  const names = ['a', 'b', 'c'].slice(0, count)
  const hasCommand = story !== 'no fault' && story !== 'without a command'
  const atMs = 100 * (story === 'before the command' ? random.int(45, 55) : random.int(30, 40))
  const commandMs = random.pick([20, 300, 1500])
  // It has a generator of its own, so that a seed keeps the rest of its history.
  const isRandom = new Prng(~seed).chance(0.25)
  const faults = faultsOf(story, random, atMs, names).map((fault): Fault => {
    const mayBeRandom = fault.effect === 'errors' && fault.share < 1
    return isRandom && mayBeRandom ? { ...fault, isRandom } : fault
  })
  const lastMs = Math.max(
    atMs + commandMs,
    ...faults.map(({ fromMs, untilMs }) => (untilMs < NEVER ? untilMs : fromMs)),
  )
  const durationMs = 1000 * Math.ceil(lastMs / 1000 + random.between(4, 5))
  const told: Run = {
    faults,
    commandMs: story === 'the command outlasts the load' ? durationMs - atMs + 2000 : commandMs,
    exitCode: story === 'the command fails' ? 1 : story === 'the command never runs' ? null : 0,
  }
  const limits = limitsOf(story, stage, random)
  // In the other runs the storage is at its best, so that a median would hide the story.
  const blip: Fault = { effect: 'errors', share: 1, agent: null, fromMs: atMs + 50, untilMs: atMs + 350 }
  const isBlipping = hasCommand && story !== 'a command without effect' && limits.recovery_below !== LIMIT_MS.tight
  const other: Run = { faults: isBlipping && random.chance(0.3) ? [blip] : [], commandMs, exitCode: 0 }
  const runs = random.chance(0.85) ? 1 : random.int(2, 3)
  const eventful = random.int(0, runs - 1)
  const mayRepair = ['heals', 'heals too slowly', 'heals in part'].includes(story) && random.chance(0.25)
  const ops = random.pick<History['ops']>([['get'], ['get', 'put'], story === 'wrong data' ? ['get'] : ['put']])
  const isFixed = random.chance(0.6)
  const rates = stage === 'consistency' ? [30, 40] : stage === 'integrity' ? [20, 30] : [12, 20, 30, 50]
  return {
    seed,
    stage,
    story,
    agents: names.map((name) => ({ name, lateMs: random.pick([0, random.between(0, 30)]) })),
    runs: Array.from({ length: runs }, (_, run) => (run === eventful ? told : other)),
    eventful,
    kills: [],
    takesTurns: runs > 1 && hasCommand && stage !== 'consistency' && random.chance(0.5),
    durationMs,
    commandAtMs: hasCommand ? atMs : null,
    repairAtMs: mayRepair ? (faults[0]?.untilMs ?? 0) - 10 : null,
    commandOn: random.pick(names),
    rate: random.chance(0.01) ? 300 : random.pick(rates),
    isFixed,
    lanes: random.pick([2, 4]),
    endpoints: 1,
    objects: 20,
    opTimeoutMs: random.pick([2000, 6000, 6000]),
    limits,
    verifies: stage === 'execute' && ops.includes('get') && random.chance(story === 'wrong data' ? 0.9 : 0.2),
    ops,
    promises: random.shuffled(PROMISES).slice(0, random.int(1, 2)),
    error: random.pick([500, 503, 403, 'ECONNRESET', 'ECONNREFUSED']),
  }
}

function faultsOf(story: keyof typeof STORIES, random: Prng, atMs: number, agents: readonly string[]): Fault[] {
  const oneAgent = (): string | null => (agents.length > 1 && random.chance(0.3) ? random.pick(agents) : null)
  const some = (fromMs: number, ms = random.pick([400, random.int(2200, 4000), random.int(2200, 4000)])): Fault => ({
    effect: random.pick(['errors', 'errors', 'hangs']),
    share: random.pick([1, 1, 1, 0.5, 0.2, 0.05]),
    agent: oneAgent(),
    fromMs,
    untilMs: fromMs + ms,
  })
  // At once, or late as after `reboot`.
  const fromMs = atMs + (random.chance(0.7) ? random.int(15, 100) : random.int(1500, 4000))
  switch (story) {
    case 'no fault':
    case 'a command without effect':
    case 'the command never runs':
      return []
    case 'heals':
    case 'the command outlasts the load':
      return [some(fromMs)]
    case 'the command fails':
      return random.chance(0.5) ? [] : [some(fromMs)]
    case 'without a command':
      return [random.chance(0.7) ? some(fromMs) : some(fromMs, NEVER)]
    case 'heals too slowly':
      return [{ ...some(fromMs, random.int(SLOW_MS, 4500)), share: 1, agent: null }]
    case 'never heals':
      return [some(fromMs, NEVER)]
    case 'heals in part': {
      const first = { ...some(fromMs), share: 1, agent: null }
      const agent = oneAgent()
      const share = agent === null ? random.pick([0.3, 0.1, 0.05]) : 1
      return [first, { ...some(first.untilMs, NEVER), share, agent }]
    }
    case 'before the command': {
      const early = some(atMs - random.int(1700, 3200))
      const isOver = early.untilMs < atMs
      return isOver && random.chance(0.5) ? [early, some(fromMs)] : [early]
    }
    case 'a second fault': {
      const first = { ...some(fromMs), share: 1 }
      return [first, some(Math.max(first.untilMs, atMs + 1500) + random.int(3500, 4500))]
    }
    case 'wrong data':
      return [{ ...(random.chance(0.6) ? some(fromMs) : some(fromMs, NEVER)), effect: 'wrong data' }]
  }
}

function limitsOf(story: Story, stage: History['stage'], random: Prng): History['limits'] {
  const { wide, tight } = LIMIT_MS
  if (story === 'heals too slowly') {
    return random.pick([
      { pause_below: tight },
      { recovery_below: tight },
      { pause_below: tight, recovery_below: wide },
      { pause_below: wide, recovery_below: tight },
    ])
  }
  if (random.chance(stage === 'consistency' ? 0.6 : 0.25)) return {}
  // A recovery counts from a command.
  if (story === 'no fault' || story === 'without a command') return { pause_below: wide }
  const both = { pause_below: wide, recovery_below: wide }
  return random.pick([{ pause_below: wide }, { pause_below: wide }, { recovery_below: wide }, both])
}

export const isPrepared = ({ stage, ops }: History): boolean => stage === 'execute' && ops.includes('get')

/** The URIs of the storage. The port of an endpoint is its number, from 1. */
export function targetsOf({ endpoints }: History): string[] {
  if (endpoints === 1) return ['s3://bucket/']
  return Array.from({ length: endpoints }, (_, at) => `s3://gateway.invalid:${at + 1}/bucket/`)
}

/** As JSON, which is YAML too. */
export function planOf(history: History): string {
  const { stage, runs, commandAtMs, repairAtMs, commandOn: on, limits, lanes } = history
  const command = (name: string, atMs: number | null, outcomeOf: (run: Run) => unknown): object[] =>
    atMs === null
      ? []
      : [{ at: `${atMs}ms`, name, on, command: name, args: runs.map((run) => JSON.stringify(outcomeOf(run))) }]
  const during = [
    ...command('break', commandAtMs, ({ commandMs, exitCode }) => [commandMs, exitCode]),
    ...command('repair', repairAtMs, () => [20, 0]),
  ]
  const expect = Object.entries(limits).map(([name, ms]) => [name, `${ms}ms`])
  const entries = { get: { op: 'get', path: 'old/*' }, put: { op: 'put', path: 'new/', object_size: 1024 } }
  // A promise needs more rounds than these short stages play. Extra time would change a story that lasts until their end.
  // Wrong data is no such story: it counts whenever a read meets it, and a promise about listings never does.
  const endOf = ({ effect, untilMs }: Fault): number => (effect === 'wrong data' ? 0 : untilMs)
  const endsCalmly = runs.every(
    ({ faults, commandMs }) => Math.max((commandAtMs ?? 0) + commandMs, ...faults.map(endOf)) < history.durationMs,
  )
  const own = {
    execute: { concurrency: lanes, workload: history.ops.map((op) => entries[op]) },
    integrity: { concurrency: lanes, objects: Math.max(10, 2 * lanes), size: 512, settle: '1s' },
    consistency: { promises: history.promises, ...(endsCalmly && { max_duration: '2m' }) },
  }
  const test = {
    name: 'test',
    type: stage,
    duration: `${history.durationMs}ms`,
    ...own[stage],
    ...(history.isFixed && { io_rate: { iops: history.rate } }),
    ...(during.length > 0 && { during }),
    ...(expect.length > 0 && { expect: Object.fromEntries(expect) }),
    ...(history.cutOff && { expect: history.cutOff.expect, barrier: { type: 'majority' } }),
    ...(history.takesTurns && { steps: { 'env.HOST': runs.map((_, turn) => `store${turn + 1}`) } }),
    ...(!history.takesTurns && runs.length > 1 && { repeat: runs.length }),
  }
  const targets = targetsOf(history)
  const fills = isPrepared(history)
  return JSON.stringify({
    target: targets[0],
    ...(targets.length > 1 && { multi_endpoint: { endpoints: targets } }),
    ...(history.kills.length > 0 && { barrier: { type: 'majority', rejoin: '1m' } }),
    op_timeout: `${history.opTimeoutMs}ms`,
    ...(history.verifies && { verify: true }),
    ...(fills && { prepare: { ensure_objects: [{ base_uri: 'old/', count: history.objects, size: 1024 }] } }),
    stages: [...(fills ? [{ name: 'fill', type: 'prepare', concurrency: 2 }] : []), test],
  })
}

const seconds = (ms: number): string => `${Number((ms / 1000).toFixed(1))} s`

export function inWords(history: History): string {
  const { stage, agents, runs, eventful, commandAtMs, repairAtMs, limits } = history
  const { faults = [], commandMs = 0, exitCode } = runs[eventful] ?? {}
  const rate = `${history.isFixed ? 'a fixed' : 'about'} ${history.rate} ops/s`
  const ending = exitCode === null ? "can't be started" : `takes ${seconds(commandMs)}${exitCode ? ' and fails' : ''}`
  const effects = { errors: `errors (${history.error})`, hangs: 'hangs', 'wrong data': 'wrong data' }
  return [
    `${stage}${stage === 'execute' ? ` (${history.ops.join(', ')})` : ''} for ${seconds(history.durationMs)} on ${agents.map(({ name }) => name).join(', ')} at ${rate} in ${history.lanes} lanes`,
    ...(history.verifies ? ['verify'] : []),
    ...Object.entries(limits).map(([name, ms]) => `${name} ${seconds(ms)}`),
    ...(runs.length > 1 ? [`in ${history.takesTurns ? 'turn' : 'run'} ${eventful + 1} of ${runs.length}`] : []),
    commandAtMs === null ? 'no command' : `a command at ${seconds(commandAtMs)} ${ending}`,
    ...(repairAtMs === null ? [] : [`another at ${seconds(repairAtMs)}`]),
    ...(history.cutOff ? [`${history.cutOff.agent} is cut off at ${seconds(history.cutOff.atMs)}`] : []),
    ...history.kills.map(
      ({ agent, atMs, backAtMs }) =>
        `${agent} is killed at ${seconds(atMs)}${backAtMs === null ? '' : ` and back at ${seconds(backAtMs)}`}`,
    ),
    ...faults.map(({ effect, share, isRandom, agent, endpoint, fromMs, untilMs }) => {
      const via = endpoint === undefined ? '' : ` at endpoint ${endpoint + 1}`
      const where = `${share === 1 ? 'all' : `${Math.round(100 * share)} % of the`} ${isRandom ? 'requests' : 'objects'}${agent === null ? '' : ` for ${agent}`}`
      return `${effects[effect]} on ${where}${via} from ${seconds(fromMs)} ${untilMs < NEVER ? `to ${seconds(untilMs)}` : 'on'}`
    }),
  ].join('; ')
}
