/** JSON in parts. 1,000 agents add about 4 MB to a summary with each iteration, and no string may have more than 512 MiB. Pure. */

/** Values at this depth are one part each, such as an iteration in `summary.stages` of a command's document. */
const WHOLE_FROM_DEPTH = 3

/**
 * Yields the JSON text of a value in parts, so that no single string gets too long. For plain data, all parts together equal
 * `JSON.stringify(value, null, 2)`. No part ends within a text.
 */
export function* jsonParts(value: unknown, depth = 0): Generator<string> {
  const newLine = `\n${'  '.repeat(depth)}`
  const members = depth < WHOLE_FROM_DEPTH ? membersOf(value) : []
  if (members.length === 0) {
    // Line breaks within texts are escaped, so each one found here begins a line of JSON.
    yield JSON.stringify(value ?? null, null, 2).replaceAll('\n', newLine)
    return
  }

  const [opening, closing] = Array.isArray(value) ? '[]' : '{}'
  for (const [at, { label, member }] of members.entries()) {
    yield `${at === 0 ? opening : ','}${newLine}  ${label}`
    yield* jsonParts(member, depth + 1)
  }
  yield `${newLine}${closing}`
}

function membersOf(value: unknown): { readonly label: string; readonly member: unknown }[] {
  if (Array.isArray(value)) return Array.from(value, (member) => ({ label: '', member }))
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return []

  return Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .map(([key, member]) => ({ label: `${JSON.stringify(key)}: `, member }))
}
