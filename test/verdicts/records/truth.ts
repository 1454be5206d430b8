/** The record that a contract deserves, by docs/guide/acceptance.md. It knows what happened, and no check or cause of the product. */

import type { AcceptanceRecord } from '../../../src/report/mod.ts'
import { type Contract, type Event, type Limit, type Pass, pathOf, type Step } from './contract.ts'

const BUSY: readonly Event[] = ['a busy client', 'a CPU quota']
/** These only matter to the figures that they hit. Any other event, in any stage, prevents the acceptance. */
const LOCAL: readonly Event[] = [...BUSY, 'nothing', 'no counters', 'cached reads']

/** What is wrong with the record; null if nothing is. */
export function mistakeIn({ isAccepted, exit, rows, runs }: AcceptanceRecord, contract: Contract): string | null {
  const { limits, steps } = contract
  const isClean = !isSpoiled(contract)

  for (const limit of limits) {
    const name = pathOf(limit).join('.')
    const row = rows.find(({ check }) => check === name)
    const deserved = resultOf(limit, contract)

    // A spoiled run may cost any row its tick.
    const isRight = row?.result === deserved || (!isClean && deserved === 'held' && row?.result === 'unchecked')
    if (!isRight) return `${name} is ${row?.result}, but must be ${deserved}`

    const wasBusy = passesOf(stepsFor(limit, contract)).some(({ event }) => BUSY.includes(event))
    if (row.result === 'held' && wasBusy !== (row.why !== '')) return `${name} has the note "${row.why}"`
    if (row.result === 'broken' && wasBusy && steps.length === 1 && row.why === '') return `${name} lacks its note`
  }

  const deservesIt = isClean && limits.every((limit) => resultOf(limit, contract) === 'held')
  if (isAccepted !== deservesIt) return `it is ${isAccepted ? 'accepted' : 'refused'} wrongly`
  if (exit !== (deservesIt ? 0 : 7)) return `its exit code is ${exit}`
  if (steps.length > 1 && runs[0]?.steps.length !== steps.length) return 'it lacks a step'
  return null
}

const passesOf = (steps: readonly Step[]): Pass[] => steps.flatMap(({ passes }) => passes)

function stepsFor({ key }: Limit, { steps, searches }: Contract): readonly Step[] {
  return searches || key.startsWith('ops_') ? steps.slice(0, 1) : steps
}

function countsErrorsOf({ key, scope }: Limit, { failing }: Pass): boolean {
  return key === 'errors_below' && (failing === 'get' || scope === 'all' || scope === 'each_agent')
}

function isSpoiled({ warmup, steps, limits }: Contract): boolean {
  if ([warmup, ...passesOf(steps)].some(({ event }) => !LOCAL.includes(event))) return true
  if (warmup.errors > 0) return true

  const isAllowed = (pass: Pass): boolean => pass.errors === 2 && limits.some((limit) => countsErrorsOf(limit, pass))
  return passesOf(steps).some((pass) => pass.errors > 0 && !isAllowed(pass))
}

function resultOf(limit: Limit, contract: Contract): 'held' | 'broken' | 'unchecked' {
  const steps = stepsFor(limit, contract)
  if (isMissed(limit, steps)) return 'broken'

  const isProven = steps.every((step) => step.passes.every((pass) => proves(pass, step, limit, contract)))
  return isProven ? 'held' : 'unchecked'
}

function isMissed(limit: Limit, steps: readonly Step[]): boolean {
  if (limit.key.startsWith('ops_')) return !limit.isRateMet
  if (limit.key === 'p99_below') return steps.some(({ isSlow }) => isSlow)
  return passesOf(steps).some((pass) => pass.errors === 80 && countsErrorsOf(limit, pass))
}

/** Whether the storage itself must be at least as good as this figure. */
function proves({ event }: Pass, { lanes }: Step, { key, scope }: Limit, { writes, hasFixedRate }: Contract): boolean {
  if (writes === 'buffered') return false
  if (writes === 'merged until the end' && event !== 'no counters') return false
  if (writes.endsWith('the end') && key === 'p99_below' && (scope === 'all' || scope === 'each_agent')) return false

  if (!BUSY.includes(event)) return event === 'nothing' || event === 'no counters'
  if (key.startsWith('ops_')) return key === 'ops_above'
  return lanes === 1 || hasFixedRate
}
