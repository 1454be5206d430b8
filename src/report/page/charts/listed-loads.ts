/** The line below the title of a picture with several loads. Pure. */

import { listed } from '../../../shared/format.ts'

/** Lists loads in words. If all have the same number of agents, it says that once: "gets, puts; each from 2 agents". */
export function listedLoads(loads: readonly string[]): string {
  const [agents, ...others] = new Set(loads.map((load) => / from [\d,]+ agents?/.exec(load)?.[0]))
  if (loads.length < 2 || agents === undefined || others.length > 0) return listed(loads)

  return `${listed(loads.map((load) => load.replace(agents, '')))}; each${agents}`
}
