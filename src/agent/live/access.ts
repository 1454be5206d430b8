/**
 * Decides who may read the pages. On loopback: everybody on this host, unless the Host header names another host (a web
 * page could have sent the browser here by DNS rebinding). On other addresses: clients with the token, as a bearer, or
 * once in the address, which sets a cookie. Pure.
 */

import { createHash, createHmac, timingSafeEqual } from 'node:crypto'

export interface Gate {
  readonly loopback: boolean
  /** Null if none is needed. */
  readonly token: string | null
  /** Part of the cookie's name, because browsers share cookies among all ports of a host. */
  readonly port: number
}

export interface Visitor {
  readonly host: string | undefined
  readonly authorization: string | undefined
  readonly cookie: string | undefined
  readonly url: URL
}

export type Verdict =
  | { readonly kind: 'welcome' }
  /** The token in the address was right: redirect there with this cookie. */
  | { readonly kind: 'signed_in'; readonly location: string; readonly cookie: string }
  | { readonly kind: 'refused'; readonly status: 401 | 403; readonly message: string }

/**
 * Decides whether an HTTP request may read the live pages, by its Host header and its token. A right token in the address leads to a
 * redirect that sets a cookie.
 */
export function decideAccess(visitor: Visitor, gate: Gate): Verdict {
  if (gate.loopback && !isLoopback(hostOf(visitor.host))) {
    const message = 'This page is only available on this host: open it as http://localhost or http://127.0.0.1'
    return { kind: 'refused', status: 403, message }
  }
  const { token } = gate
  if (token === null) return { kind: 'welcome' }
  const asked = visitor.url.searchParams.get('token')
  if (asked !== null && isSame(asked, token)) return signIn(visitor.url, token, gate.port)
  const bearer = /^Bearer +(\S+)$/i.exec(visitor.authorization ?? '')?.[1]
  if (bearer !== undefined && isSame(bearer, token)) return { kind: 'welcome' }
  if (cookiesOf(visitor.cookie, gate.port).some((value) => isSame(value, cookieValue(token)))) {
    return { kind: 'welcome' }
  }
  const message =
    'Token required: open the address that Paceline printed when it started, or send "Authorization: Bearer TOKEN"'
  return { kind: 'refused', status: 401, message }
}

function signIn(url: URL, token: string, port: number): Verdict {
  const cookie = `${cookieName(port)}=${cookieValue(token)}; Path=/; HttpOnly; SameSite=Strict`
  // A location that begins with two slashes would lead to another host.
  return { kind: 'signed_in', location: url.pathname.replace(/^\/+/, '/'), cookie }
}

/** Tells whether a host is `localhost`, `::1` or an address in 127.0.0.0/8. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host)
}

/** The host of a Host header, without the port. */
function hostOf(header: string | undefined): string {
  const match = /^(?:\[([0-9a-f:.]+)\]|([^:[\]]+))(?::\d+)?$/i.exec(header ?? '')
  return (match?.[1] ?? match?.[2] ?? '').toLowerCase()
}

function cookieName(port: number): string {
  return `paceline-${port}`
}

/** A hash, so that a stolen cookie doesn't reveal the token. */
function cookieValue(token: string): string {
  return createHmac('sha256', token).update('paceline live view').digest('hex')
}

function cookiesOf(header: string | undefined, port: number): string[] {
  const prefix = `${cookieName(port)}=`
  const cookies = (header ?? '').split(';').map((part) => part.trim())
  return cookies.filter((part) => part.startsWith(prefix)).map((part) => part.slice(prefix.length))
}

/** Compares in constant time. */
function isSame(a: string, b: string): boolean {
  const digest = (text: string) => createHash('sha256').update(text).digest()
  return timingSafeEqual(digest(a), digest(b))
}
