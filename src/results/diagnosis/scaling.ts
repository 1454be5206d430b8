/** For a load without a suspect: do the rates of the hosts add up, or do they share a limit? Pure. */

import { medianOf, sum } from '../../shared/numbers.ts'
import { LAG } from '../checks/hosts/compare.ts'
import type { HostSample } from '../checks/hosts/load-iterations.ts'
import { countMachines, type Diagnosed, type Machines } from './findings.ts'
import { cpuOf } from './host-evidence.ts'
import { bestSpeed, medianSpeed, type Speed, type Trial, totalSpeed } from './trials.ts'

/** Three hosts that get 100 ops/s each alone share a limit if they get up to 195 together. From 240 on, the storage has room. */
const SHARED_MAX = 0.65
const ADDED_UP_MIN = 0.8
/** If equal hosts differ by 25 %, a shared limit must cost more than half of their sum: e to the 3 times 0.25 is 2.1. */
const SCATTERS_MIN = 3

/**
 * Compares the rate of all hosts together with the sum of their rates alone, and returns whether they share a limit, the storage has room,
 * or why that is unclear. It is for a load without a suspect.
 */
export function findingOfScaling(trial: Trial, machines: Machines): Diagnosed {
  const [worse = [], all = []] = trial.together.toSorted((a, b) => totalSpeed(a).rate - totalSpeed(b).rate)
  const own = totalSpeed(all)
  const alone = speedsAlone(trial)
  const usual = medianSpeed([...alone.values()])

  if (usual.rate === 0 || own.rate === 0) return { reason: 'nothing' }
  if (all.length < 2) return { reason: 'oneHost', own }

  // They are too few to be the standard for the others. One such iteration may be luck.
  const fastSamples = trial.iterations
    .flatMap(({ samples }) => samples)
    .filter(({ rate }) => rate >= LAG.culprit * usual.rate)
  const fast = [...Map.groupBy(fastSamples, ({ name }) => name)].filter(([, iterations]) => iterations.length >= 2)
  if (fast.length > 0 && 2 * fast.length < all.length) {
    const speeds = fast.flatMap(([, iterations]) => iterations)
    return { reason: 'faster', agents: fast.map(([name]) => name), own: medianSpeed(speeds), usual }
  }

  const sumAlone = sum(all, ({ name }) => (alone.get(name) ?? usual).rate)
  const share = own.rate / sumAlone
  const facts = { own, usual, hosts: all.length, factor: own.rate / usual.rate }

  if (mayLackCpus(all, share, machines)) return { reason: 'cpusFull', ...facts }
  if (own.rate >= LAG.culprit * totalSpeed(worse).rate) return { reason: 'varies', own, usual: totalSpeed(worse) }
  if (share >= ADDED_UP_MIN) return { reason: 'RATES_ADD_UP', ...facts }

  // Hosts that were lucky alone would fake a limit. So no total may come close to the sum of hosts like the slowest.
  const highest = bestSpeed([own, ...[...trial.through.values()].map(totalSpeed)]).rate
  const undisturbed = [...alone.values(), ...[...trial.alone.values()].flat()].filter(
    ({ rate }) => LAG.culprit * rate > usual.rate,
  )
  const lowestSum = all.length * Math.min(...undisturbed.map(({ rate }) => rate))
  if (highest > SHARED_MAX * sumAlone || highest >= ADDED_UP_MIN * lowestSum) return { reason: 'between', ...facts }
  if (Math.log(sumAlone / highest) < SCATTERS_MIN * scatterIn(trial)) return { reason: 'between', ...facts }

  return { reason: 'STORAGE_FULL', sign: countMachines(all, machines) === 1 ? 'shared_here' : 'shared', ...facts }
}

/** By which share hosts usually differ that work at once: the standard deviation of the logarithms of their rates. */
function scatterIn({ iterations }: Trial): number {
  const deviations = iterations.flatMap(({ samples }) => {
    const logs = samples.filter(({ rate }) => rate > 0).map(({ rate }) => Math.log(rate))
    if (logs.length < 2) return []

    const mean = sum(logs) / logs.length
    return Math.sqrt(sum(logs, (log) => (log - mean) ** 2) / (logs.length - 1))
  })
  return medianOf(deviations)
}

/** What each host can do alone. If it was much faster in company, its own turns were disturbed, and that speed counts. */
function speedsAlone({ alone, together }: Trial): Map<string, Speed> {
  const speeds = new Map<string, Speed>()

  for (const [name, iterations] of alone) {
    const own = bestSpeed(iterations)
    const inCompany = bestSpeed(together.flat().filter((one) => one.name === name))
    speeds.set(name, inCompany.rate >= LAG.suspect * own.rate ? inCompany : own)
  }
  return speeds
}

/** `share`: the rate of all hosts together, as a share of the sum of their own rates. */
function mayLackCpus(all: readonly HostSample[], share: number, machines: Machines): boolean {
  const areHalf = (...states: readonly ReturnType<typeof cpuOf>[]): boolean =>
    2 * all.filter((one) => states.includes(cpuOf(one))).length >= all.length

  // Agents that share a machine take CPU time from each other, so they must show that there was enough.
  if (countMachines(all, machines) < all.length) return areHalf('full', 'throttled', 'unknown')

  return share < ADDED_UP_MIN && areHalf('full', 'throttled')
}
