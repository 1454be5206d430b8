/** What a listing of object storage asks for, and what its pages contain. Pure. */

import { IoError } from '../../../shared/io-errors.ts'
import type { Call } from '../types.ts'

/** The error for credentials that may not list versions or uploads. Unlike a denied delete, that doesn't show that there are any. */
export class DeniedListing extends IoError {}

/** What a caller wants to have listed. Paths are relative to the store's base. */
export interface ListQuery {
  /** All paths start with it. It may end within a name. */
  readonly start: string
  /** Paths up to this one aren't needed. Azure and some servers list them all the same, and Google lists this one. */
  readonly after?: string | undefined
  readonly hasSizes?: boolean
  readonly hasEtags?: boolean
  /** Names on the first page, if a few may be enough. Default: a full page. */
  readonly firstMax?: number
}

export interface ListedPage {
  readonly names: readonly string[]
  /** Bytes of each object. Empty if they weren't asked for, or if the server doesn't tell them all. */
  readonly sizes: readonly number[]
  /** The same for their ETags. Google's listings have none. */
  readonly etags?: readonly string[]
}

/** What a service is asked for. It has whole keys, and so do its pages. */
export interface Listing extends Omit<ListQuery, 'start'> {
  readonly prefix: string
  readonly hasVersions: boolean
  /** Of one page. */
  readonly entriesMax: number
  /** Only the permission is of interest, so the server needn't look into subfolders. */
  readonly isGlance?: boolean
  /** For all pages together, by `performance.now()`. */
  readonly deadline: number
  readonly call: Call | undefined
}

/**
 * Returns how many entries to request for one page of a listing, as text: `firstMax` for the first page if it is set, else `entriesMax`.
 * `marker`: where the page starts; '' for the first one.
 */
export function pageSize({ firstMax, entriesMax }: Pick<Listing, 'firstMax' | 'entriesMax'>, marker: string): string {
  return String(marker === '' ? (firstMax ?? entriesMax) : entriesMax)
}

/** Turns keys into paths below `prefix`. Leaves out keys that end with a slash: some tools create them to mark folders. */
export function pageBelow(prefix: string, page: ListedPage): ListedPage {
  const hasSizes = page.sizes.length === page.names.length
  const names: string[] = []
  const sizes: number[] = []
  const hasEtags = page.etags?.length === page.names.length
  const etags: string[] = []

  page.names.forEach((key, at) => {
    if (!key.startsWith(prefix) || key.endsWith('/')) return
    names.push(key.slice(prefix.length))
    if (hasSizes) sizes.push(page.sizes[at] as number)
    if (hasEtags) etags.push(page.etags?.[at] as string)
  })
  return { names, sizes, ...(hasEtags && { etags }) }
}
