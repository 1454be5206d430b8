/** Keeps a plan's lock files for a server whose other answers a test writes itself. */

import type { IncomingMessage, RequestListener } from 'node:http'
import { LOCK } from '../../../src/io/engine/targets/signed-files.ts'
import { Bucket } from '../../bucket/bucket.ts'

export const isAboutLocks = ({ url = '' }: IncomingMessage): boolean => url.includes(LOCK)

/** The options of such a bucket. A plan only lists lock files to find other runs, and there are none. */
export const ONLY_LOCKS = { hasAwsRules: false, isListed: () => false }

/** Returns a listener that keeps the lock files itself, and passes all other requests to `serve`. */
export function besideLocks(serve: RequestListener): RequestListener {
  const locks = Object.assign(new Bucket(), ONLY_LOCKS)
  return (request, response) => {
    // The first renewal of a lock asks whether that leaves versions.
    if (isAboutLocks(request) || request.url?.endsWith('?versioning=')) locks.answer(request, response)
    else serve(request, response)
  }
}
