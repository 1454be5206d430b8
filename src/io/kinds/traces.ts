/** The formats of traces that a replay accepts instead of a log of operations. */

import { kvCacheTraces } from './kv-cache/operations.ts'
import type { TraceFormat } from './replay/scripts.ts'

export const TRACE_FORMATS: readonly TraceFormat[] = [kvCacheTraces]
