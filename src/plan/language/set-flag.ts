/** How messages show a `--set KEY=VALUE`. Pure. */

import { shellWord } from '../../shared/width.ts'

const SECRET_NAME = /secret|passw|token|auth|cookie|signature|(api|access|account|customer|encryption|private).?key/i
const SECRET_IN_URI = /:\/\/[^/]*@|[?&]sig=/

export function looksSecret(key: string, value: string): boolean {
  // A mapping has its names in the value.
  const names = [key, ...(value.match(/[\w-]{1,200}["']?[:=]/g) ?? [])]
  return names.some((name) => SECRET_NAME.test(name)) || SECRET_IN_URI.test(value)
}

/** "duration=10s". Logs of CI and records are passed on, so they don't get what may be a secret. */
export function settingText(key: string, value: string): string {
  return `${key}=${looksSecret(key, value) ? '...' : value}`
}

/** The flag as one would type it in bash. */
export function setFlag(key: string, value = '...'): string {
  return `--set ${shellWord(settingText(key, value))}`
}
