/** Result folders that the releases wrote. All folders of a release are in one file, COMMIT.json.br, which make.ts writes. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib'

/** The oldest first. Their result formats are 1, 2, 2, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11 and 12. */
export const RELEASES = [
  '13608b9',
  'a088e70',
  'fc729b4',
  '14a31d5',
  'fee0bd6',
  '3380ace',
  'd3d8a52',
  '1aaa4236',
  '56aa8953',
  '078be1d3',
  '5405b20a',
  '0efdf968',
  'c35a97ac',
  'e5441bd4',
] as const

export type Release = (typeof RELEASES)[number]

/** The text of each file of a result folder, by its path. */
export type Sample = Record<string, string>

export function isBefore(one: Release, other: Release): boolean {
  return RELEASES.indexOf(one) < RELEASES.indexOf(other)
}

function fileOf(release: Release): URL {
  return new URL(`${release}.json.br`, import.meta.url)
}

/** By the name of their scenario. */
export function samplesOf(release: Release): Record<string, Sample> {
  if (!existsSync(fileOf(release))) return {}
  return JSON.parse(brotliDecompressSync(readFileSync(fileOf(release))).toString())
}

export function saveSamples(release: Release, samples: Record<string, Sample>): void {
  writeFileSync(fileOf(release), brotliCompressSync(JSON.stringify(samples)))
}

export function unpack(sample: Sample, dir: string): void {
  for (const [name, text] of Object.entries(sample)) {
    const file = path.join(dir, name)
    mkdirSync(path.dirname(file), { recursive: true })
    writeFileSync(file, text)
  }
}
