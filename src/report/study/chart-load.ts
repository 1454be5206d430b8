/** The line below the title of a chart, which lets a saved picture stand by itself. Pure. */

import { LANES } from '../../criteria/mod.ts'
import { listed } from '../../shared/format.ts'
import { partInWords, wholeLoadInWords } from './load-words.ts'
import type { Loaded } from './points.ts'
import { asInFlight, commonLoad } from './varying.ts'

const GROUPS_NAMED_MAX = 6

/**
 * Returns the line below a chart's title: the load that all measurements have in common, and then the parts in which the groups differ: `4
 * KiB gets; "a": depth 4, "b": depth 8`. `axes`: the parts that the chart shows itself.
 */
export function loadOfChart(
  phase: string,
  measurements: readonly (Loaded & { readonly group: string })[],
  axes: readonly string[] = [],
): string {
  const all = measurements.map(asInFlight)
  const common = commonLoad(all)
  const shown = axes.some((part) => LANES.includes(part)) ? [...axes, ...LANES] : axes

  const ofGroups = [...Map.groupBy(all, ({ group }) => group)].flatMap(([group, own]) => {
    const load = commonLoad(own)
    const differing = Object.keys(load).filter((part) => !(part in common) && !shown.includes(part))
    // With jobs, `depth` says the same as `concurrency`.
    const parts = differing.filter((part) => part !== 'concurrency' || load.depth === undefined)
    return parts.length === 0 ? [] : `"${group}": ${parts.map((part) => partInWords(part, load[part])).join(' and ')}`
  })
  return [wholeLoadInWords(common, phase), listed(ofGroups, GROUPS_NAMED_MAX)].filter(Boolean).join('; ')
}
