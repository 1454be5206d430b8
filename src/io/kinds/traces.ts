/** The formats of traces that a replay accepts instead of a log of operations. */

import type { TraceFormat } from '../engine/scripts/scripts.ts'
import { kvCacheTraces } from './kv-cache/operations.ts'

export const TRACE_FORMATS: readonly TraceFormat[] = [kvCacheTraces]
