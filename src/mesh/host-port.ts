/** Addresses as people write them. Commands import this file directly, because mod.ts loads libp2p. */

/**
 * Turns HOST:PORT into a multiaddr. A text that starts with a slash is returned unchecked, up to 512 characters. Null for anything else.
 */
export function toMultiaddr(text: string): string | null {
  if (text.startsWith('/')) return text.length > 1 && text.length <= 512 ? text : null
  const parts = splitHostPort(text)
  if (parts === null || !text.includes(':')) return null
  const { host, port } = parts
  if (host.includes(':')) return `/ip6/${host}/tcp/${port}`
  if (host === 'localhost') return `/ip4/127.0.0.1/tcp/${port}`
  return /^[0-9.]+$/.test(host) ? `/ip4/${host}/tcp/${port}` : `/dns/${host}/tcp/${port}`
}

/** Splits "HOST:PORT", "[V6]:PORT", ":PORT" or "PORT" into host and port; null for anything else. The default host is loopback. */
export function splitHostPort(text: string): { host: string; port: number } | null {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]:|([A-Za-z0-9._-]*):)?([0-9]{1,5})$/.exec(text)
  if (match === null) return null
  const port = Number(match[3])
  if (port > 65_535) return null
  const host = match[1] ?? (match[2] === undefined || match[2] === '' ? '127.0.0.1' : match[2])
  return { host, port }
}

/** Returns a TCP multiaddr as people write it: "10.0.0.7:4001". Any other address stays as it is. */
export function shortAddress(address: string): string {
  const [, family, host, port] = /^\/(ip4|ip6|dns[46]?)\/([^/]+)\/tcp\/([0-9]+)/.exec(address) ?? []
  if (host === undefined) return address
  return family === 'ip6' ? `[${host}]:${port}` : `${host}:${port}`
}
