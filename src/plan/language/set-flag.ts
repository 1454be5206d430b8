/** How messages show a `--set KEY=VALUE`. Pure. */

import { shellWord } from '../../shared/width.ts'
import { isKnownOption } from '../../work/kinds/fio/known-options.ts'
import { PRIVATE_KEYS } from './private-keys.ts'

/** Formats a setting as "duration=10s". A private text becomes "...", because logs of CI and records are passed on. */
export function settingText(key: string, value: string): string {
  return `${key}=${isPrivate(key, value) ? '...' : value}`
}

function isPrivate(key: string, value: string): boolean {
  if (key.startsWith('fio.')) return !isKnownOption(key.slice('fio.'.length))

  // A mapping has further keys in the value.
  const inner = value.match(/\w+(?=["']?\s*:)/g) ?? []
  return [...key.split(/\W+/), ...inner].some((name) => PRIVATE_KEYS.includes(name))
}

/** Returns `--set KEY=VALUE` as one would type it in bash. A private text becomes "...". */
export function setFlag(key: string, value = '...'): string {
  return `--set ${shellWord(settingText(key, value))}`
}
