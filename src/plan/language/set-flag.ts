/** How messages show a `--set KEY=VALUE`. Pure. */

import { shellWord } from '../../shared/width.ts'

const SECRET_NAME = /secret|passw|token|auth|cookie|signature|(api|access|account|customer|encryption|private).?key/i
const SECRET_IN_URI = /:\/\/[^/]*@|[?&]sig=/

/** Tells whether a setting may contain a secret, judging by its key, by names inside its value, or by credentials in a URI. */
export function looksSecret(key: string, value: string): boolean {
  // A mapping has its names in the value.
  const names = [key, ...(value.match(/[\w-]{1,200}["']?[:=]/g) ?? [])]
  return names.some((name) => SECRET_NAME.test(name)) || SECRET_IN_URI.test(value)
}

/** Formats a setting as "duration=10s". A value that may be a secret becomes "...", because logs of CI and records are passed on. */
export function settingText(key: string, value: string): string {
  return `${key}=${looksSecret(key, value) ? '...' : value}`
}

/** Returns `--set KEY=VALUE` as one would type it in bash. A value that may be a secret becomes "...". */
export function setFlag(key: string, value = '...'): string {
  return `--set ${shellWord(settingText(key, value))}`
}
