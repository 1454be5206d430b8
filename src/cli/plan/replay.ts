/** Plans for a log or a fio job alone. */

import { stringify } from 'yaml'

/** `log`: a full path. `settings`: keys of the stage; null: its default. `cleans`: delete the blocks of a trace afterwards. */
export function planOfLog(
  log: string,
  settings: Readonly<Record<string, string | number | null>>,
  cleans = false,
): string {
  const given = Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== null))
  return planOfStage(
    { name: 'replay', order: 2, type: 'replay', log, ...given },
    ...(cleans ? [{ order: 3, type: 'cleanup' }] : []),
  )
}

/** Validates the stages, then runs them. */
export function planOfStage(...own: readonly Readonly<Record<string, unknown>>[]): string {
  const stages = [{ name: 'validation', order: 1, type: 'validation' }, ...own]
  return stringify({ distributed: { stages } }, { lineWidth: 0 })
}
