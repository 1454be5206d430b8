/** Records and folders of made-up runs. Unless a test gives an outline, they get it from the plan in the start, as an agent's do. */

import type { StartDecision } from '../../src/barrier/mod.ts'
import type { Outline } from '../../src/criteria/mod.ts'
import { NO_OUTLINE } from '../../src/criteria/mod.ts'
import { describedOutline, readablePlan } from '../../src/plan/mod.ts'
import * as results from '../../src/results/mod.ts'

function outlineOf({ spec, members }: StartDecision): Outline {
  const plan = readablePlan(spec.yaml)
  return plan === null ? NO_OUTLINE : describedOutline(plan, members)
}

export function openResults(
  init: Omit<results.ResultsInit, 'outline'> & { readonly outline?: Outline | undefined },
): Promise<results.OpenFolder> {
  return results.openResults({ ...init, outline: init.outline ?? outlineOf(init.start) })
}

export class PlanRecord extends results.PlanRecord {
  constructor(start: StartDecision, outline: Outline = outlineOf(start)) {
    super(start, outline)
  }
}

export class ResultsSoFar extends results.ResultsSoFar {
  constructor(runId: string, start: StartDecision, outline: Outline = outlineOf(start)) {
    super(runId, start, outline)
  }
}
