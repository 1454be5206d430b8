/** Makes a name from a plan or a peer safe as part of a file name or a tag: it replaces unusual characters with `_`, and cuts it at 80. */
export function safeName(name: string): string {
  const safe = name.replace(/[^A-Za-z0-9._-]+/g, '_').slice(0, 80)
  return safe === '' || safe.startsWith('.') ? `_${safe}` : safe
}
