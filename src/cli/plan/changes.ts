/** What changed between two plans, key by key. Pure. */

import { parse } from 'yaml'

const CHANGES_MAX = 20
const TEXT_MAX = 80

/** "concurrency: 4 → 16". Empty if the plans mean the same, or can't be read. */
export function planChanges(before: string, after: string): string[] {
  const [old, fresh] = [settingsOf(before), settingsOf(after)]
  const keys = [...new Set([...old.keys(), ...fresh.keys()])].filter((key) => old.get(key) !== fresh.get(key))
  const changes = keys.map((key) => `${key}: ${old.get(key) ?? 'not set'} → ${fresh.get(key) ?? 'not set'}`)
  const more = changes.length - CHANGES_MAX
  return more > 0 ? [...changes.slice(0, CHANGES_MAX), `and ${more} more changes`] : changes
}

function settingsOf(yaml: string): Map<string, string> {
  const settings = new Map<string, string>()
  try {
    flatten(parse(yaml, { maxAliasCount: 100 }), '', settings)
  } catch {
    // A plan that can't be read has no settings to compare.
  }
  return settings
}

/** Items of lists are called by their name if they have one, so that a new stage doesn't change all after it. */
function flatten(value: unknown, key: string, settings: Map<string, string>): void {
  if (typeof value !== 'object' || value === null) {
    const text = String(value)
    settings.set(key, text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}…` : text)
    return
  }
  for (const [name, item] of Object.entries(value)) {
    const called = Array.isArray(value) && typeof item?.name === 'string' ? item.name : name
    const part = Array.isArray(value) ? `[${called}]` : called
    flatten(item, Array.isArray(value) || key === '' ? `${key}${part}` : `${key}.${part}`, settings)
  }
}
