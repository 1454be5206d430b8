/** What `using` needs to close a file or any other resource at the end of its block. */

import { closeSync } from 'node:fs'

/** Calls `release` at the end of the block. */
export function atEnd(release: () => void): Disposable {
  return { [Symbol.dispose]: release }
}

/** Returns `resource`, which is then closed at the end of the block. */
export function closing<Resource extends { close(): void }>(resource: Resource): Resource & Disposable {
  return Object.assign(resource, { [Symbol.dispose]: () => resource.close() })
}

/** Closes a file descriptor at the end of the block. */
export function closingFile(fd: number): { readonly fd: number } & Disposable {
  return { fd, [Symbol.dispose]: () => closeSync(fd) }
}
