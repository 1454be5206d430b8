/**
 * The files with the plan in a result folder. plan.yaml is the plan that can run again. If it has private texts, only its owner can read it,
 * and reports use plan-shown.yaml, which lacks them.
 */

import { existsSync } from 'node:fs'
import path from 'node:path'

export const PLAN = 'plan.yaml'
export const SHOWN_PLAN = 'plan-shown.yaml'
export const OWNER_ONLY = 0o600

/** Returns the path of the plan that reports use. Up to format 11 it may have private texts, because there is only plan.yaml. */
export function planFileIn(dir: string): string {
  return path.join(dir, existsSync(path.join(dir, SHOWN_PLAN)) ? SHOWN_PLAN : PLAN)
}
