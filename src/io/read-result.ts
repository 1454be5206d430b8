/** The released way to decode a large result. */

import { readDeflatedJson } from '../shared/system/deflated-json.ts'
import { decodeResultWith } from '../work/results/result-codec.ts'
import type { StageResult } from '../work/types.ts'

/**
 * Decodes and checks an encoded stage result like `decodeResult`, but inflates it on another thread, and yields to the event loop between
 * parsing and checking. Rejects if the payload is invalid.
 */
export function readResult(payload: string): Promise<StageResult> {
  return decodeResultWith(payload, readDeflatedJson)
}
