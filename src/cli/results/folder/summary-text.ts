/** The text of summary.json, in parts: with many stages and agents, writing it at once would block other work. Pure. */

import type { RunSummary } from '../../model/mod.ts'

/** All parts together equal `JSON.stringify(summary, null, 2)` and a line end. */
export function* summaryText(summary: RunSummary): Generator<string> {
  let before = '{\n'
  for (const [key, value] of Object.entries(summary)) {
    yield `${before}  ${JSON.stringify(key)}: `
    if (key === 'stages' && summary.stages.length > 0) yield* listText(summary.stages)
    else yield indented(value, 2)
    before = ',\n'
  }
  yield '\n}\n'
}

function* listText(items: readonly unknown[]): Generator<string> {
  for (const [at, item] of items.entries()) yield `${at === 0 ? '[' : ','}\n    ${indented(item, 4)}`
  yield '\n  ]'
}

/** Line breaks within texts are escaped, so each one found here begins a line of JSON. */
function indented(value: unknown, spaces: number): string {
  return JSON.stringify(value, null, 2).replaceAll('\n', `\n${' '.repeat(spaces)}`)
}
