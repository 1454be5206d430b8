/** The released way to decode a large result. */

import { readDeflatedJson } from '../shared/system/deflated-json.ts'
import { decodeResultWith } from '../work/results/result-codec.ts'
import type { StageResult } from '../work/types.ts'

/** Decodes a result like `decodeResult`, but in several slices, of which the first is on another thread. */
export function readResult(payload: string): Promise<StageResult> {
  return decodeResultWith(payload, readDeflatedJson)
}
