/** Requests to abort a plan. */

import type { StopRequest } from '../../src/barrier/mod.ts'

/** The request of `paceline abort --reason TEXT`. */
export function stopWith(text: string): StopRequest {
  return { code: 'stopped', by: 'abort', text }
}
