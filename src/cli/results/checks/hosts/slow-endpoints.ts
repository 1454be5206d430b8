/** Finds endpoints, and addresses behind one name, that fail or are much slower than the others. Pure. */

import { type Cause, causeOf, type StageSummary } from '../../../model/mod.ts'
import { isCompared } from '../../../shared/compared-agents.ts'
import { medianOf, sum } from '../../../shared/numbers.ts'
import { lateAmong, schedulerSlack } from './slow-agents.ts'

/** Endpoints take turns, so their rates are equal, and only their latencies differ. */
const RULES = { p50: { key: 'p50Us', times: 2, us: 1000, ops: 20, seconds: 0.9 } } as const
/** An endpoint with this many times the usual operations may be slow because of them: it takes the turns of a dead address. */
const LOAD_TIMES = 1.5
/** An endpoint fails if this share of its operations do, which must be this many times the share of the others. */
const FAILED_SHARE = 0.25
const FAILED_TIMES = 10
/** Errors that say enough: if nothing has succeeded, and otherwise. */
const ERRORS_MIN = { dead: 2, failing: 20 }
/** Errors of these classes may come from the object, which is often requested through the same endpoint each time. */
const OF_OBJECTS = ['missing', 'denied', 'wrong_data']

type Agent = StageSummary['agents'][number]
type Compared = Pick<StageSummary, 'seconds' | 'agents' | 'counted' | 'failures'>
/** An endpoint, or one kind of request to one address. */
type Way = StageSummary['endpoints'][number] & { readonly name: string; readonly request?: string | undefined }

export function endpointCauses(stage: Compared): Cause[] {
  const agents = stage.agents.filter((one) => isCompared(stage, one))
  const mayFail = stage.failures.some(({ classes }) => classes.some((one) => !OF_OBJECTS.includes(one)))
  const endpoints = ({ endpoints = [], hasEndpointsAlike }: Agent): Way[][] =>
    hasEndpointsAlike === true ? [endpoints.map((one) => ({ ...one, name: one.uri }))] : []
  const addresses = ({ addresses = [] }: Agent): Way[][] => {
    const named = addresses.map((one) => ({ ...one, name: `${one.address} of ${one.uri}` }))
    return [...Map.groupBy(named, ({ uri }) => uri).values()]
  }
  const all = agents.flatMap((agent) => [...endpoints(agent), ...addresses(agent)])
  // The client sends a request to the next address if one fails, so the stage may have no errors.
  const failing = agreed(mayFail ? all : agents.flatMap(addresses), failingAmong)
  const slow = agreed(all, (ways) => slowAmong(ways, stage)).filter(([name]) => !failing.some(([one]) => one === name))
  return [
    ...failing.map(([endpoint, seen]) => {
      const percent = Math.round((100 * sum(seen, ({ errors }) => errors)) / sum(seen, ({ tried }) => tried))
      return causeOf('ENDPOINT_FAILED', { endpoint, percent })
    }),
    ...slow.flatMap(([endpoint, seen]) => {
      const { ms, usualMs } = seen.toSorted((a, b) => a.ms - b.ms)[Math.floor(seen.length / 2)] ?? { ms: 0, usualMs: 0 }
      return causeOf('SLOW_ENDPOINT', { endpoint, ms, usualMs })
    }),
  ]
}

/**
 * Each agent compares only what it has used itself, so that a slow host doesn't make its endpoint look slow. Most agents that have
 * used an endpoint must agree. `find` returns each name at most once.
 */
function agreed<Found extends { readonly name: string }>(
  views: readonly (readonly Way[])[],
  find: (ways: readonly Way[]) => Found[],
): [string, Found[]][] {
  const found = Map.groupBy(views.flatMap(find), ({ name }) => name)
  return [...found].filter(
    ([name, seen]) => 2 * seen.length > views.filter((ways) => ways.some((one) => one.name === name)).length,
  )
}

function slowAmong(ways: readonly Way[], stage: Compared) {
  const figures = ways.map(({ name, request = '', ops, bytes, meanUs = 0, p50Us = 0, p90Us = 0, p99Us = 0 }) => {
    return { name, op: request, count: ops, bytes, meanUs, p50Us, p90Us, p99Us }
  })
  const late = [...Map.groupBy(figures, ({ op }) => op).values()].flatMap((alike) => {
    const others = (name: string): number => medianOf(alike.flatMap((one) => (one.name === name ? [] : one.count)))
    const isBusier = (name: string): boolean =>
      alike.some((one) => one.name === name && one.count > LOAD_TIMES * others(name))
    return lateAmong(alike, stage.seconds, schedulerSlack(stage), RULES).filter(({ name }) => !isBusier(name))
  })
  return [...Map.groupBy(late, ({ name }) => name).values()].flatMap((own) => own.slice(0, 1))
}

function failingAmong(ways: readonly Way[]) {
  const all = [...Map.groupBy(ways, ({ name }) => name)].map(([name, own]) => {
    const [ops, errors] = [sum(own, (one) => one.ops), sum(own, (one) => one.errors)]
    return { name, ops, errors, tried: ops + errors, share: errors / (ops + errors) }
  })
  return all.filter(({ name, ops, errors, share }) => {
    const working = all.filter((one) => one.name !== name && one.ops >= ERRORS_MIN.dead)
    const isEnough = errors >= (ops === 0 ? ERRORS_MIN.dead : ERRORS_MIN.failing) && working.length > 0
    return isEnough && share >= Math.max(FAILED_SHARE, FAILED_TIMES * medianOf(working.map((one) => one.share)))
  })
}
