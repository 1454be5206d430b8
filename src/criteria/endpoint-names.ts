/**
 * Returns a short name for each URI, without its scheme and the folders in which all end: "gw1:9000" and "gw2:9000", or "/mnt/a" and
 * "/mnt/b". If two names would be equal, it returns the whole URIs.
 */
export function endpointNames(uris: readonly string[]): string[] {
  const all = uris.map((uri) => uri.replace(/^\w+:\/\/|\/+$/g, '').split('/'))
  const [first = []] = all
  const isCommon = (back: number): boolean =>
    all.every((parts) => parts.at(-back) === first.at(-back) && parts.slice(0, -back).join('') !== '')
  let common = 0
  while (isCommon(common + 1)) common++
  const names = all.map((parts) => parts.slice(0, parts.length - common).join('/'))
  return new Set(names).size === names.length ? names : [...uris]
}
