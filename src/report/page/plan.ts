/** The plan without its private texts, and how the numbers were calculated. */

import type { ReportData } from '../types.ts'
import { h, list, muted, section } from './dom.ts'
import { folded } from './view.ts'

/** Draws the section "Plan": its YAML, how the numbers are calculated, and links to the files in the result folder. */
export function planSection({ yaml, hash, madeBy, notes, files }: ReportData): HTMLElement {
  const plan = folded('plan', 'Show the plan (YAML)', () => [
    h('pre', { tabindex: 0, 'aria-label': 'YAML of the plan' }, yaml),
    muted(`SHA-256 ${hash}. Report made by Paceline ${madeBy}.`),
  ])
  const beside = files.length > 0 && [
    h('h2', {}, 'Files in this folder'),
    h('dl', { class: 'files' }, fileGroups(files)),
  ]
  return section(
    'plan',
    'Plan',
    plan,
    h('div', { class: 'about' }, h('h2', {}, 'How the numbers are calculated'), list('notes muted', notes), beside),
  )
}

const CONTENTS: readonly (readonly [RegExp, string])[] = [
  [/^summary\.json$/, 'all results, for programs'],
  [/_results\.tsv$/, 'results of a stage, with the columns of sai3-bench'],
  [/^perf_log\.tsv$/, 'rates and latencies of every second'],
  [/^latency\.hlog$/, 'exact latency histograms, for HdrHistogram tools'],
  [/^servers\.jsonl$/, "the servers' counters, for programs"],
  [/^agents$/, 'the same for each agent, and its log'],
  [/^plan\.yaml$/, 'the plan, to run it again'],
  [/^plan-shown\.yaml$/, 'the plan without its private texts'],
  [/^decisions\.jsonl$/, 'what the agents agreed on at each barrier'],
  [/^observed\.jsonl$/, 'lost connections and changes of the leader, as one agent saw them'],
]
/** Of more files with the same kind of content, the first are listed. */
const FILES_MAX = 8

/** Files with the same kind of content share a line. */
function fileGroups(names: readonly string[]): HTMLElement[] {
  return CONTENTS.flatMap(([pattern, text]) => {
    const own = names.filter((name) => pattern.test(name))
    if (own.length === 0) return []
    const links = own.slice(0, FILES_MAX).flatMap((name) => [h('a', { href: encodeURIComponent(name) }, name), ' '])
    const more = own.length > FILES_MAX ? `and ${own.length - FILES_MAX} more` : null
    return [h('div', {}, h('dt', {}, text), h('dd', {}, links, more))]
  })
}
