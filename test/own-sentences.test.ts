/** No code reads a sentence of ours. It uses a code or a field, so that any sentence can be reworded. */

import { globSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'

const root = new URL('..', import.meta.url)

const READS = String.raw`\??\.(includes|startsWith|endsWith|indexOf|lastIndexOf|search|match|matchAll|split|replace|replaceAll)\(`
/** Dropping a last full stop doesn't depend on the words. */
const FULL_STOP = /\.replace\(\/\\\.\??\$\/, '\.?'\)/g

/** A field with one of these names holds a sentence. So does a variable, but a `text` may also be any input that a function parses. */
function readsSentence(line: string, parsesInput: boolean): boolean {
  const variables = parsesInput ? 'message|reason' : 'message|reason|text'
  const sentence = String.raw`((?<!\.)\.(message|reason|text)|(?<![\w$#]|[^.]\.)(${variables}))\b`
  const read = new RegExp(String.raw`${sentence}${READS}|\.(test|exec)\([\w.?#]*?${sentence}( \?\? '')?\)`)
  return !/^\s*(\/\/|\/?\*)/.test(line) && read.test(line.replace(FULL_STOP, ''))
}

/** These parts make sentences from results, and get no input as text. */
const WITHOUT_INPUT = /^src\/(report|criteria|results\/(?!folder|tables))/
/** Old results have only words, and this is the one place that may read them. */
const MIGRATIONS = 'src/results/folder/migrations/'

/** Lines that read a text which isn't our sentence, or that don't depend on its words. */
const ALLOWED: readonly (readonly [file: string, code: string])[] = [
  // The words of the runtime, of libraries, of servers and of other programs.
  ['shared/io-errors.ts', 'Unknown system error'],
  ['shared/system/failure.ts', 'WebAssembly.'],
  ['plan/language/yaml.ts', '.test(message)'],
  ['io/stores/http/success.ts', 'answer.text'],
  ['io/kinds/consistency/access/objects.ts', 'answer.text'],
  ['cli/launch/slurm/slurm.ts', 'job.reason'],
  ['cli/launch/remote/program.ts', 'Command failed'],
  ['cli/launch/kubernetes/pod-start.ts', 'last.message'],
  ['cli/launch/kubernetes/pod-template.ts', '(error as Error).message'],
  ['cli/launch/kubernetes/pod-status.ts', 'HOPELESS'],
  // Placeholders of templates, a code, and a path.
  ['criteria/causes/cause.ts', '{agents}'],
  ['report/warnings.ts', 'const isShown'],
  ['results/diagnosis/bottlenecks.ts', "reason.endsWith('_FAILED')"],
  ['plan/keys/full-paths.ts', 'path.text'],
  // Escaping, layout and punctuation.
  ['report/document.ts', '&amp;'],
  ['report/page/csv.ts', '.test(text)'],
  ['report/page/dom.ts', 'text'],
  ['report/compare/views/comparison-text.ts', 'LAST_LINES'],
  ['report/causes/plan-end.ts', '/[.?!]$/'],
  ['plan/language/source.ts', "message.startsWith(':')"],
  ['cli/commands/dispatch.ts', '/$/m'],
]

const found = globSync('src/**/*.ts', { cwd: root })
  .filter((file) => !file.startsWith(MIGRATIONS))
  .flatMap((file) =>
    readFileSync(new URL(file, root), 'utf8')
      .split('\n')
      .filter((line) => readsSentence(line, !WITHOUT_INPUT.test(file)))
      .map((line) => ({ file, line: line.trim() })),
  )

const isAllowedBy = ({ file, line }: (typeof found)[number], [own, code]: (typeof ALLOWED)[number]): boolean =>
  file === `src/${own}` && line.includes(code)

it('no code reads a message, a reason or a text of ours', () => {
  expect(found.filter((one) => !ALLOWED.some((allowed) => isAllowedBy(one, allowed)))).toEqual([])
})

it('each exception is still needed', () => {
  expect(ALLOWED.filter((allowed) => !found.some((one) => isAllowedBy(one, allowed)))).toEqual([])
})

it.each([
  ['POLICY.test(run.reason)', true],
  ["const [, left] = /only (\\d+)/.exec(reason ?? '') ?? []", true],
  ["reason.startsWith('cancelled')", true],
  ["error.message.includes('was lost')", true],
  ["check?.text.endsWith('Raise concurrency')", true],
  ["text.replace(advice, '')", true],
  ["reason.replace(/\\.$/, '')", false],
  ["reason === 'dead' && reasons.includes(one)", false],
  ["// reason.split(';') would be wrong.", false],
])('the search takes %s for such code: %s', (line, expected) => {
  expect(readsSentence(line, false)).toBe(expected)
})
