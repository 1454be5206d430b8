/** Changes the text of a plan, key by key. Pure. */

import { isDeepStrictEqual } from 'node:util'
import { Document, type ToStringOptions, visit } from 'yaml'
import { valueAt, withValueAt } from './language/plain-values.ts'
import type { Path } from './language/schema-walk.ts'
import { YamlText } from './language/yaml.ts'

export interface Change {
  readonly path: Path
  /** Texts in lists and mappings. Undefined removes the key. */
  readonly value: unknown
}

/**
 * Returns the YAML text of a plan with these keys set or removed. The rest of the text stays as it was typed, and new keys come last. If an
 * edit would change more than its path, as it does in an anchor, the plan is written anew, without anchors and comments.
 */
export function withChanges(text: string, changes: readonly Change[]): string {
  let source = new YamlText(text.replace(/\r(?!\n)/g, '\n'))

  for (const { path, value } of changes) {
    const wanted = withValueAt(source.value, path, value)
    if (isDeepStrictEqual(wanted, source.value)) continue

    edit(source, path, wanted)
    source = new YamlText(source.changed)
    if (!isDeepStrictEqual(source.value, wanted)) source = new YamlText(yamlOf(wanted))
  }
  return source.changed
}

/** Writes the innermost key of a path that has a mapping to stand in. `wanted`: the whole plan afterwards. */
function edit(source: YamlText, path: Path, wanted: unknown): void {
  const at = path.findLastIndex(
    (key, length) =>
      typeof key === 'string' && Object.keys(valueAt(source.value, path.slice(0, length)) ?? {}).length > 0,
  )
  const own = path.slice(0, at + 1)
  const value = valueAt(wanted, own)

  // What is valid between braces is valid in a block too.
  const inBraces = yamlOf({ [String(path[at])]: value }, { collectionStyle: 'flow', doubleQuotedAsJSON: true })
  const pair = inBraces.trim().slice(1, -1).trim()

  if (source.has(own)) source.replace(own, () => pair)
  else source.append(own.slice(0, -1), pair)
}

/** Returns the YAML for the values of a plan, without anchors and comments. */
export function yamlOf(value: unknown, style: ToStringOptions = {}): string {
  // This schema has no null for an empty item of a list.
  const texts: unknown = JSON.parse(JSON.stringify(value), (_, item) => item ?? '')
  const document = new Document(texts, { schema: 'failsafe' })

  visit(document, {
    Scalar(_, node) {
      // Without quotes, plans read these as no value.
      if (/^(~|null|)$/i.test(String(node.value))) node.type = 'QUOTE_DOUBLE'
    },
  })
  return document.toString({ lineWidth: 0, ...style })
}
