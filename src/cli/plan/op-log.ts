/** The file name of the operation log. */

import type { PlanSource } from '../language/source.ts'
import type { WrittenPlan } from './keys/schema.ts'

/** No other result file has this ending, so the log can't replace one. */
const ending = '.tsv.zst'
const nameDefault = `op_log${ending}`
const nameCharsMax = 80

/** A plan may come from someone else, so it can choose the name but not the folder. Null: no log. */
export function opLogName(source: PlanSource, { op_log, op_log_path }: WrittenPlan): string | null {
  if (op_log_path === undefined) return op_log ? nameDefault : null
  const file = op_log_path.slice(op_log_path.lastIndexOf('/') + 1)
  const stem = file
    .replace(/(\.tsv)?(\.zst)?$/, '')
    .replace(/[^A-Za-z0-9._-]+/g, '_')
    .replace(/^\.+/, '')
    .slice(0, nameCharsMax)
  const name = stem === '' ? nameDefault : `${stem}${ending}`
  if (name !== op_log_path) {
    source.notice(['op_log_path'], `: the log is written to agents/<name>/${name} in the result folder`)
  }
  return name
}
