/** The text of summary.json, in parts: with many stages and agents, writing it at once would block other work. Pure. */

import type { RunSummary } from '../../criteria/mod.ts'
import { jsonParts } from '../../shared/json-parts.ts'

/** Yields the text of summary.json in parts, which together equal `JSON.stringify(summary, null, 2)` and a line end. */
export function* summaryText(summary: RunSummary): Generator<string> {
  yield* jsonParts(summary)
  yield '\n'
}

/** Reads the lines of `summaryText` one stage at a time. Throws if they aren't JSON, or if a stage and the rest have over `charsMax`. */
export async function parseSummaryLines(parts: AsyncIterable<readonly string[]>, charsMax: number): Promise<unknown> {
  const stages: unknown[] = []
  let rest = ''
  let stage = ''
  let isInStages = false

  for await (const lines of parts) {
    for (const line of lines) {
      if (line.startsWith('  ]')) isInStages = false

      if (!isInStages) rest += line
      else if (!line.startsWith('    }')) stage += line
      else {
        stages.push(JSON.parse(`${stage}}`))
        stage = ''
      }

      if (line === '  "stages": [') isInStages = true
    }
    if (rest.length + stage.length > charsMax) throw new RangeError('it is too large to be a Paceline result file')
  }

  if (stage !== '') throw new SyntaxError('a stage is not complete')
  const summary = JSON.parse(rest)
  return stages.length === 0 ? summary : { ...summary, stages }
}
