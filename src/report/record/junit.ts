/** An acceptance record as JUnit XML: a suite for each run, and a case for each row. Pure. */

import { printable } from '../../shared/width.ts'
import { madeDistinct, titlesOf } from './names.ts'
import type { AcceptanceRecord, RecordRow } from './types.ts'

type Case = Pick<RecordRow, 'requirement' | 'target' | 'stage' | 'limit' | 'measured' | 'result' | 'why'>

/** CI servers take a file without cases for a success. */
const NO_ROWS: Case = {
  requirement: 'record',
  target: '',
  stage: null,
  limit: 'has a row',
  measured: '',
  result: 'unchecked',
  why: 'no plan has a limit',
}

/** Returns an acceptance record as JUnit XML, with a suite for each run and a case for each row. */
export function recordInJunit({ rows, runs }: AcceptanceRecord): string {
  const suites = titlesOf(runs).flatMap((title, at) =>
    suiteOf(
      title,
      rows.filter(({ run }) => run === at),
    ),
  )
  const body = rows.length === 0 ? suiteOf('record', [NO_ROWS]) : suites

  const all = attributes({ name: 'paceline', ...countsOf(rows.length === 0 ? [NO_ROWS] : rows) })
  return ['<?xml version="1.0" encoding="UTF-8"?>', `<testsuites${all}>`, ...body, '</testsuites>', ''].join('\n')
}

/** GitLab keeps only one of the cases that have the same class and name. Several stages may serve one requirement. */
function suiteOf(title: string, rows: readonly Case[]): string[] {
  const names = madeDistinct(
    rows.map(({ requirement, limit }) => `${requirement}: ${limit}`),
    (at) => `stage ${rows[at]?.stage}`,
    (at) => `row ${at + 1}`,
  )

  const cases = rows.flatMap((row, at) => caseOf(title, names[at] ?? '', row))
  return [`  <testsuite${attributes({ name: title, ...countsOf(rows) })}>`, ...cases, '  </testsuite>']
}

/** A row that is unchecked or didn't run is an error, because CI servers let skipped cases pass. */
function caseOf(classname: string, name: string, { target, limit, measured, result, why }: Case): string[] {
  const message = [measured, why].filter((text) => text !== '').join('; ')
  const tag = result === 'broken' ? 'failure' : 'error'

  // GitLab shows the text of the element, and not its message.
  const text = Object.entries({ target, limit, measured, result, why })
    .flatMap(([title, value]) => (value === '' ? [] : escaped(`${title}: ${value}`)))
    .join('\n')

  return [
    `    <testcase${attributes({ classname, name })}>`,
    ...(result === 'held' ? [] : [`      <${tag}${attributes({ type: result, message })}>${text}</${tag}>`]),
    `      <system-out>${escaped(message)}</system-out>`,
    '    </testcase>',
  ]
}

function countsOf(rows: readonly Case[]) {
  const count = (...results: Case['result'][]): number => rows.filter(({ result }) => results.includes(result)).length
  return { tests: rows.length, failures: count('broken'), errors: count('unchecked', 'not_run'), skipped: 0 }
}

function attributes(all: Readonly<Record<string, string | number>>): string {
  return Object.entries(all)
    .map(([name, value]) => ` ${name}="${escaped(String(value))}"`)
    .join('')
}

/** XML has no way to write most control characters, lone surrogates, U+FFFE and U+FFFF. */
function escaped(text: string): string {
  const allowed = printable(text.toWellFormed()).replace(/[\ufffe\uffff]/g, '\ufffd')
  return allowed.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`)
}
