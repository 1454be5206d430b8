/** Reads the answers of services, most of which are XML. */

import { XMLParser } from 'fast-xml-parser'
import { z } from 'zod'
import { IoError, orElse } from '../../../shared/io-errors.ts'
import type { ListedPage, ListQuery } from './listing.ts'

const parser = new XMLParser({
  ignoreAttributes: true,
  ignoreDeclaration: true,
  ignorePiTags: true,
  removeNSPrefix: true,
  parseTagValue: false,
})

const textOrEmpty = z.string().catch('')
const errorBody = z.object({
  Error: z.object({ Code: z.string().max(100), Message: textOrEmpty, Region: textOrEmpty, Endpoint: textOrEmpty }),
})

export interface Fault {
  readonly code: string
  readonly message: string
  /** The region and the host to use; '' if the server doesn't tell. */
  readonly region: string
  readonly host: string
}

const googleError = z.object({ error: z.object({ message: textOrEmpty }) })

/**
 * Reads the code, the message, and the region and host to use from an error response. Texts are empty if the answer names no error. Azure
 * has its code in a header too, which is all that a HEAD gets.
 */
export function parseFault(text: string, headers: Readonly<Record<string, unknown>>): Fault {
  const inHeader = /^\w{1,100}$/.exec(String(headers['x-ms-error-code'] ?? ''))?.[0] ?? ''
  const plain = { code: inHeader, message: '', region: '', host: '' }
  if (text === '') return plain
  const body = parse(text)
  const read = errorBody.safeParse(body)
  if (!read.success) return { ...plain, message: googleError.safeParse(body).data?.error.message ?? '' }
  const { Code: code, Message: message, Region: region, Endpoint: host } = read.data.Error
  return { code, message, region, host }
}

/** An error is the root of its answer, so it begins within this many characters after the white space. */
const ROOT_CHARACTERS_MAX = 4096

/** Tells whether a text may be an error in XML, without reading all of a long listing. */
export function mayBeFault(text: string): boolean {
  const start = text.trimStart().slice(0, ROOT_CHARACTERS_MAX)
  return start.startsWith('<') && start.includes('<Error')
}

const roots = z.record(z.string(), z.record(z.string(), z.unknown()))
const shortValue = z.string().min(1).max(2000)

/**
 * The text of an element directly below the root, whatever the root is called; null if there is none or if it's empty.
 * Deeper elements don't count: a listing has ETags too, and so has a list of parts that a proxy sends back.
 */
export function childOfRoot(text: string, name: string): string | null {
  const [root] = Object.values(roots.safeParse(parse(text)).data ?? {})
  return shortValue.safeParse(root?.[name]).data ?? null
}

/** Returns the ID in the answer that begins a multipart upload. Throws IoError STORE_REFUSED if there is none. */
export function parseUploadId(text: string): string {
  const id = childOfRoot(text, 'UploadId')
  if (id === null) throw new IoError('STORE_REFUSED', 'the answer has no upload ID')
  return id
}

/** Parses XML or JSON. For other text it returns null or an empty object, which the schemas then reject. */
export function parse(text: string): unknown {
  return orElse(() => (text.startsWith('{') ? JSON.parse(text) : parser.parse(text)), null)
}

/** White space, declarations and comments. */
const PROLOG = /^(?:\s+|<\?.*?\?>|<!--.*?-->)*/s

/** Whether XML lacks the end of its root. If an answer ends with its connection, nothing else shows that it is incomplete. */
export function breaksOff(text: string): boolean {
  if (!/^\s*</.test(text)) return false
  const rest = text.slice(PROLOG.exec(text)?.[0].length)
  // The root's first tag and its name: `<List xmlns="…">` and `List`.
  const [tag, name] = /^<([^\s/>!]+)(?:[\s/][^>]*)?>/.exec(rest) ?? []
  if (tag === undefined) return !/^<!doctype/i.test(rest)
  if (tag.endsWith('/>')) return false
  const end = rest.lastIndexOf(`</${name}`)
  return end < 0 || !/^\s*>/.test(rest.slice(end + `</${name}`.length))
}

/** The keys on a page of a listing. The parser takes a hundred times as long as a pattern: listings would measure it. */
export function parseListPage(text: string): string[] {
  const decode = text.includes('<EncodingType>url</EncodingType>') ? decodeUrl : decodeEntities
  return valuesOf(text, /<Key>([^<]*)<\/Key>/g, decode)
}

/** The sizes on a page of a listing, in the order of its keys. */
export function parseListSizes(text: string): number[] {
  return valuesOf(text, /<Size>(\d+)<\/Size>/g, Number)
}

/** The ETags on a page of a listing, if they are wanted. Azure spells them `Etag`. */
export function parseListEtags(text: string, { hasEtags }: Pick<ListQuery, 'hasEtags'>): Pick<ListedPage, 'etags'> {
  return hasEtags === true ? { etags: valuesOf(text, /<E[Tt]ag>([^<]*)</g, decodeEntities) } : {}
}

/** Reads the first two groups of each match of a global pattern. */
export function valuesOf<T>(text: string, pattern: RegExp, read: (first: string, second: string) => T): T[] {
  const values: T[] = []
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text))
    values.push(read(match[1] ?? '', match[2] ?? ''))
  return values
}

/**
 * The pages of one listing. `ask` gets the markers that say where a page starts, none for the first one. `markersIn` returns those for
 * the next page, or null. Throws IoError STORE_REFUSED if the server leads to a page again, because the listing would never end.
 */
export async function* pagesOf<Page>(
  ask: (markers: readonly string[]) => Promise<Page>,
  markersIn: (page: Page) => readonly string[] | null,
): AsyncGenerator<Page> {
  let remembered = ''
  for (let markers: readonly string[] | null = [], count = 1; ; count++) {
    const page: Page = await ask(markers)
    yield page
    markers = markersIn(page)
    if (markers === null) return
    if (markers.join(' ') === remembered) {
      throw new IoError('STORE_REFUSED', 'the listing would never end: the server leads to the same page again')
    }
    // Remembering pages 1, 2, 4, 8 and so on is enough to notice a circle of any length.
    if (Number.isInteger(Math.log2(count))) remembered = markers.join(' ')
  }
}

/** Returns a `markersIn` for `pagesOf` that reads the XML elements with these names. A missing one gives ''. */
export function markersCalled(...names: string[]): (page: { readonly text: string }) => string[] | null {
  return ({ text }) => {
    // Some servers also say where a page after the last one would start.
    if (/<IsTruncated>\s*false\s*</.test(text)) return null
    const markers = names.map((name) => textOf(text, name) ?? '')
    if (markers[0] !== '') return markers
    if (!/<IsTruncated>\s*true\s*</.test(text)) return null
    throw new IoError('STORE_REFUSED', 'the listing continues, but the server does not say where')
  }
}

/** Decodes a URL-encoded key from the XML of a listing. Throws IoError STORE_REFUSED if its encoding is invalid. */
export function decodeUrl(text: string): string {
  if (!/[%+&]/.test(text)) return text
  try {
    return decodeURIComponent(decodeEntities(text).replaceAll('+', ' '))
  } catch {
    throw new IoError('STORE_REFUSED', 'the listing has a key that is not encoded as announced')
  }
}

/** The contents of all elements with this name, which must not contain each other. */
export function elementsOf(text: string, name: string): string[] {
  return [...text.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, 'gs'))].map((match) => match[1] ?? '')
}

/** The text of the first element with this name; null if there is none or if it's empty. */
export function textOf(text: string, name: string): string | null {
  const found = new RegExp(`<${name}>([^<]+)</${name}>`).exec(text)?.[1]
  return found === undefined ? null : decodeEntities(found)
}

/** Escapes a text for use in XML. */
export function escapeText(text: string): string {
  return text.replace(/[&<>"'\t\r\n]/g, (character) => `&#${character.charCodeAt(0)};`)
}

/** Returns the XML element TagSet with these tags of an object. */
export function tagSet(tags: Readonly<Record<string, string>> = { paceline: 'tagged' }): string {
  const all = Object.entries(tags).map(
    ([key, value]) => `<Tag><Key>${escapeText(key)}</Key><Value>${escapeText(value)}</Value></Tag>`,
  )
  return `<TagSet>${all.join('')}</TagSet>`
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

export function decodeEntities(text: string): string {
  if (!text.includes('&')) return text
  return text.replace(/&(?:#x([0-9a-fA-F]{1,6})|#(\d{1,7})|(\w+));/g, (all, hex, decimal, name) => {
    if (name !== undefined) return ENTITIES[name] ?? all
    const point = hex === undefined ? Number(decimal) : Number.parseInt(hex, 16)
    return point <= 0x10ffff ? String.fromCodePoint(point) : all
  })
}
