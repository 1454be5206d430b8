/**
 * Gets from a folder's plan what older formats lack: formats 1 and 2 have no outline, formats up to 8 no loads, and those up to 10 no depths.
 * It loads the parser of plans, so mod.ts leaves it out, and all that results and reports need of the parser comes from here.
 */

import { FORMAT, NO_OUTLINE, type Outline, type RunSummary } from '../../criteria/mod.ts'
import { describedOutline, planAsItRan, readablePlan } from '../../plan/mod.ts'

export { storedPlan } from '../../plan/inherited.ts'
export { privatePartsOf, runsCommand, shownPlan, type WrittenCommand } from '../../plan/shown.ts'

/** Parses the YAML of a plan, and returns its outline for these members, in a folder of this `format`. NO_OUTLINE if this version can't read the plan. */
export function outlineIn(
  yaml: string,
  members: readonly { readonly name: string }[] = [],
  format: number = FORMAT,
): Outline {
  const plan = readablePlan(planAsItRan(yaml, format))
  return plan === null ? NO_OUTLINE : describedOutline(plan, members)
}

/**
 * Returns a summary from before format 11 with `load`, `depths` and `sweep` in its outline, which rows, comparisons and charts need. They come
 * from the plan in `yaml`, and stay unknown if that can't be read. Formats 9 and 10 keep their own loads, unless a stage mixes block
 * sizes, because they lack its shares. Any other summary is returned as it is.
 */
export function withLoads(summary: RunSummary, yaml: string): RunSummary {
  const { format, outline, agents } = summary
  if (format >= 11) return summary

  const mixesSizes = outline.stages.some(({ iterations }) =>
    iterations.some(({ load }) => load?.block_size?.includes(' + ')),
  )
  const keepsLoads = format >= 9 && !mixesSizes
  const isOfLine = format < 9 && yaml.startsWith('# Made by "paceline load"')
  const members = agents.map((name) => ({ name }))
  const today = outlineIn(yaml, members, format).stages.flatMap(({ iterations }) => iterations)
  const stages = outline.stages.map((stage) => ({
    ...stage,
    // `paceline load` called the stages of a sweep "put-4KiB-x8-run2", and no others had a dash.
    ...(isOfLine && stage.name.includes('-') && { sweep: stage.name.replace(/-.*/, '') }),
    iterations: stage.iterations.map((one) => {
      const { name, load, depths } = today[one.sequence - 1] ?? {}
      if (name !== one.name || load === undefined) return one
      return { ...one, ...(!keepsLoads && { load }), ...(depths && { depths }) }
    }),
  }))
  return { ...summary, outline: { ...outline, stages } }
}
