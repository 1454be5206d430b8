/** What direct I/O needs if it goes through `node:fs`. */

import { statfsSync } from 'node:fs'
import { FILE_SYSTEM_KINDS } from '../../shared/file-systems.ts'
import { orElse } from '../../shared/io-errors.ts'
import { PAGE_BYTES } from '../../work/limits.ts'

/** The smallest sector of any device, bytes. */
export const SECTOR_MIN = 512
const WASM_PAGE_BYTES = 65_536

/** Both runtimes have it, but the type libraries of this project don't. */
declare const WebAssembly: { readonly Memory: new (size: { initial: number }) => { readonly buffer: ArrayBuffer } }

/** Allocates a buffer that starts at a page boundary, as O_DIRECT needs. The memory of WebAssembly does. */
export function pageAligned(bytes: number): Buffer {
  return Buffer.from(new WebAssembly.Memory({ initial: Math.ceil(bytes / WASM_PAGE_BYTES) }).buffer, 0, bytes)
}

/**
 * Returns the alignment for direct I/O to try first on a file if the system names none, in bytes: a page on file systems that silently
 * buffer unaligned requests, otherwise the smallest sector. As `guess_unit` in native/files.c.
 */
export function guessUnit(path: string | Buffer): number {
  const type = orElse(() => statfsSync(path).type >>> 0, 0)
  return FILE_SYSTEM_KINDS.some(({ buffersUnaligned }) => buffersUnaligned === type) ? PAGE_BYTES : SECTOR_MIN
}
