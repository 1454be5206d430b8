/** Searches results for a planted text. */

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { brotliDecompressSync, unzipSync, zstdDecompressSync } from 'node:zlib'
import { orElse } from '../../src/shared/io-errors.ts'

/** Returns the files below `folder` that contain `mark`, also in compressed or base64 parts. */
export function filesWith(mark: string, folder: string): string[] {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((one) => one.isFile())
  const files = entries.map(({ parentPath, name }) => path.join(parentPath, name))
  return files.filter((file) => contains(readFileSync(file), mark))
}

/** Tells whether bytes contain `mark`, also in compressed or base64 parts. */
export function contains(bytes: Buffer, mark: string): boolean {
  if (bytes.includes(mark)) return true

  const unpacked = [unzipSync, zstdDecompressSync, brotliDecompressSync].flatMap((unpack) =>
    orElse(() => [unpack(bytes)], []),
  )
  const encoded = bytes.toString('latin1').match(/[A-Za-z0-9+/]{40,}/g) ?? []
  return [...unpacked, ...encoded.map((text) => Buffer.from(text, 'base64'))].some((part) => contains(part, mark))
}
