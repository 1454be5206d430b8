/** A name from a plan or a peer, as part of a file name or of a tag. */
export function safeName(name: string): string {
  const safe = name.replace(/[^A-Za-z0-9._-]+/g, '_').slice(0, 80)
  return safe === '' || safe.startsWith('.') ? `_${safe}` : safe
}
