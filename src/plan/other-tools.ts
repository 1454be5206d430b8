/** Recognizes the files of benchmarks that Paceline can't run, so that their users get advice instead of errors about YAML. Pure. */

import { PlanError } from './language/errors.ts'

/** No valid plan matches one of these. */
const WORKLOAD_FILES: Readonly<Record<string, RegExp>> = {
  warp: /^warp:/m,
  vdbench: /^(?:f?sd|f?wd|rd|hd) ?= ?[\w*-]+[ \t]*,/m,
  COSBench: /^\s*<[\s\S]*<workstage[\s>]/,
}

/** As warp names the results that it saves. */
const WARP_RESULTS = /(?:^|\/)warp-[^/]*\.(?:csv|json)\.zst$/

const MANUAL = 'See "From other tools" in the manual: docs/guide/other-tools.md'

/** Throws PlanError with advice if the text is a workload file of warp, vdbench or COSBench. `shown`: how messages name the file. */
export function refuseOtherWorkload(text: string, shown: string): void {
  const [tool] = Object.entries(WORKLOAD_FILES).find(([, pattern]) => pattern.test(text)) ?? []
  if (tool === undefined) return

  const advice = `Most such tests are one line of "paceline load". ${MANUAL}`
  throw new PlanError('PLAN_INVALID', `${shown} is a workload of ${tool}, which Paceline can't run. ${advice}`)
}

/** Throws PlanError with advice if the file is named like the results that warp saves. */
export function refuseOtherResults(file: string): void {
  if (!WARP_RESULTS.test(file)) return

  const advice = `"paceline replay" repeats the operations of the .csv.zst files that warp writes with --full. ${MANUAL}`
  throw new PlanError('PLAN_NOT_TEXT', `${file} has results of warp, and isn't a plan. ${advice}`)
}
