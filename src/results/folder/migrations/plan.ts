/**
 * Gets from a folder's plan what older formats lack: formats 1 and 2 have no outline, formats up to 8 no loads, those up to 10 no depths,
 * and those up to 12 no entries.
 * It loads the parser of plans, so only `loadPlanMigration` imports it.
 */

import type { Outline, RunSummary } from '../../../criteria/mod.ts'
import { outlineIn, withFormerSizes } from '../plan-outline.ts'
import type { OfFormat } from './layout.ts'

export { withoutPrivateTexts } from './private-texts.ts'

/** Returns the plan of a run with the sizes that it has used. Before format 12, `4k` meant 4,000 bytes. */
export function withSizesAsItRan(yaml: string, { format }: OfFormat): string {
  return format < 12 ? withFormerSizes(yaml) : yaml
}

/** Returns the outline of a run's plan. NO_OUTLINE if this version can't read the plan. */
export function outlineAsItRan(yaml: string, run: Pick<RunSummary, 'format' | 'agents'>): Outline {
  const members = run.agents.map((name) => ({ name }))
  return outlineIn(withSizesAsItRan(yaml, run), members)
}

/**
 * Returns a summary from before format 13 with `load`, `depths`, `entries` and `sweep` in its outline, which rows, comparisons and charts
 * need. They come from the plan in `yaml`, and stay unknown if that can't be read. Formats 9 and 10 keep their own loads, unless a stage
 * mixes block sizes, because they lack its shares. Formats 11 and 12 only lack the entries of a line. Any other summary is returned as it is.
 */
export function withLoads(summary: RunSummary, yaml: string): RunSummary {
  const { format, outline, line } = summary
  if (format >= (line === undefined ? 11 : 13)) return summary

  const mixesSizes = outline.stages.some(({ iterations }) =>
    iterations.some(({ load }) => load?.block_size?.includes(' + ')),
  )
  const keepsLoads = format >= 11 || (format >= 9 && !mixesSizes)
  const isOfLine = format < 9 && yaml.startsWith('# Made by "paceline load"')
  const today = outlineAsItRan(yaml, summary).stages.flatMap(({ iterations }) => iterations)
  const stages = outline.stages.map((stage) => ({
    ...stage,
    // `paceline load` called the stages of a sweep "put-4KiB-x8-run2", and no others had a dash.
    ...(isOfLine && stage.name.includes('-') && { sweep: stage.name.replace(/-.*/, '') }),
    iterations: stage.iterations.map((one) => {
      const { name, load, depths, entries } = today[one.sequence - 1] ?? {}
      if (name !== one.name || load === undefined) return one
      return {
        ...one,
        ...(!keepsLoads && { load }),
        ...(depths && format < 11 && { depths }),
        ...(entries && { entries }),
      }
    }),
  }))
  return { ...summary, outline: { ...outline, stages } }
}
