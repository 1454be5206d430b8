/** Writes and checks the parts of URLs. Pure. */

import { IoError } from '../../../shared/io-errors.ts'

const PLAIN = /^[A-Za-z0-9_.~/-]*$/

/** Percent-encodes everything except slashes and unreserved characters, as signatures need it. */
export function encodeKey(key: string): string {
  return PLAIN.test(key) ? key : key.split('/').map(encodePart).join('/')
}

/** Percent-encodes everything except unreserved characters. Unlike `encodeKey`, it encodes slashes too. */
export function encodePart(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`)
}

/**
 * Returns a request's path, or throws IoError NOT_ALLOWED if it has a part named `.` or `..`, which a proxy on the way to the storage may
 * resolve. `path` starts with a slash.
 */
export function checkPath(path: string): string {
  if (path.includes('/.') && /\/\.\.?(?:\/|$)/.test(path)) {
    throw new IoError('NOT_ALLOWED', `A key may not have parts named "." or "..": ${path}`)
  }
  return path
}

/**
 * Builds an encoded query string. It leaves out keys whose value is '' unless `keepsEmpty` is true; null always gives `key=`. It doesn't
 * sort: for signatures, pass the keys in sorted order.
 */
export function queryOf(values: Readonly<Record<string, string | null>>, keepsEmpty = false): string {
  const entries = Object.entries(values).filter(([, value]) => keepsEmpty || value !== '')
  return entries.map(([key, value]) => `${encodePart(key)}=${encodePart(value ?? '')}`).join('&')
}

/**
 * Returns an endpoint's URL without slashes at its end. Throws IoError BAD_URI unless it is an http or https URL without a user, query or
 * fragment.
 */
export function checkEndpoint(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null
  const plain = url !== null && url.username === '' && url.password === '' && url.search === '' && url.hash === ''
  if (url === null || !plain || !/^https?:$/.test(url.protocol)) {
    throw new IoError('BAD_URI', 'Cannot use the endpoint: it must be a URL such as http://127.0.0.1:9000')
  }
  return url.href.replace(/\/+$/, '')
}
