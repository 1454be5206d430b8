/** The commands that can make an acceptance record. */

import { fileURLToPath } from 'node:url'
import { z } from 'zod'
import { parseWindow } from '../../shared/time-window.ts'
import { command } from './command.ts'
import { file, hostRules, json, lingerNeedsHttp, placementFlags } from './common-flags.ts'
import { flag, flagWithOperands, optional, path, place, refuse, repeatable, share, toggle } from './flags.ts'

/** The folder of the plans that `--for` knows by name. */
export const REQUIREMENTS = fileURLToPath(new URL('../../../examples/requirements/', import.meta.url))

const timeWindow = z
  .string()
  .max(200, 'is too long')
  .transform((text, context) => {
    const window = parseWindow(text)
    return typeof window === 'string' ? refuse(context, window) : window
  })

const junit = file('also write the record as JUnit XML, with a test case for each limit or promise')

export const accept = command({
  name: 'accept',
  summary: 'test a folder or a bucket against requirements, and write an acceptance record',
  options: {
    target: optional('TARGET', place),
    other: optional('TARGET', place),
    for: repeatable(
      'NAME|PLAN',
      path,
      'the requirement to test: a name from --list, or a plan with expect; may be repeated',
    ),
    list: toggle('show the requirements that come with Paceline, each with its source'),
    junit,
    ...placementFlags("number of local agents or pods (default: the number in each requirement's plan, or 3)"),
  },
  rules: [
    { given: ['list'], with: ['target', 'for', 'junit'], error: '--list: takes no TARGET, --for or --junit' },
    { without: ['list', 'target'], error: 'accept needs TARGET, or --list' },
    { without: ['list', 'for'], error: 'accept needs --for NAME or --for PLAN.yaml; --list shows the names' },
    {
      given: ['detach'],
      error: '--detach: accept must wait for its runs. Join detached runs with "paceline report --record"',
    },
    lingerNeedsHttp,
    ...hostRules([]),
  ],
  notes: [
    'TARGET is a folder, or a URI such as s3://bucket/prefix. Each plan runs in a new subfolder, which is removed, also after Ctrl-C. The plans must not use storage outside TARGET.',
    'A second TARGET is another mount or endpoint of the same storage. A plan that tests guarantees between hosts, such as locks, uses both targets at once. Any other plan runs once on each target.',
    'Exit codes: 0 ACCEPTED: all requirements met; 2 bad usage or plan. Otherwise the first that applies: 8 data was lost; 1 a run failed or is incomplete; 130 interrupted; 7 NOT ACCEPTED.',
  ],
})

export const report = command({
  name: 'report',
  summary: 'show the results of a run again, list runs, or compare them',
  options: {
    dir: flag('DIR', path),
    others: repeatable('DIR...', path, '', Number.POSITIVE_INFINITY),
    window: repeatable(
      'FROM..TO',
      timeWindow,
      'print the figures of this part of a run, such as 1h..2h or 2027-01-09T02:00.., beside those of the whole stage; may be repeated',
    ),
    compare: flagWithOperands(
      'DIR',
      path,
      'compare the runs in these result folders, or in a parent folder; runs are grouped by label and settings',
    ),
    baseline: optional(
      'LABEL',
      z.string().max(4096, 'is too long'),
      "the group that the others are compared with (default: the oldest run's group)",
    ),
    csv: file(
      'write a CSV file with one row for each run, load and operation; takes one or several DIRs. With --window, one row for each window, stage and load',
    ),
    record: flagWithOperands(
      'DIR',
      path,
      'combine the runs in these folders into one acceptance record: --record results/*',
    ),
    join: flagWithOperands(
      'DIR',
      path,
      "after a crash, merge the agents' result folders of one run into the first folder: --join copies/*",
    ),
    junit,
    failAbove: optional(
      'SHARE',
      share,
      "exit with code 7 if a rate or p99 is worse than the baseline by more than this, such as 10%. Changes within the run-to-run variation don't count, and a disturbed client gives 9",
    ),
    markdown: toggle('print the comparison as a Markdown table, for a pull request'),
    out: file('HTML file to write (default: ./compare.html for --compare; ./record.html and record.json for --record)'),
    json,
  },
  rules: [
    {
      given: ['window'],
      with: ['others', 'compare', 'record', 'join'],
      error: '--window: takes one DIR, and cannot be combined with --compare, --record or --join',
    },
    {
      given: ['others'],
      without: ['compare', 'record', 'join', 'csv'],
      error: 'paceline report takes one DIR: for several, add --compare or --csv FILE',
    },
    { given: ['baseline'], without: ['compare'], error: '--baseline needs --compare' },
    { given: ['csv'], with: ['record', 'join'], error: '--csv: cannot be combined with --record or --join' },
    { given: ['record'], with: ['compare'], error: '--record: cannot be combined with --compare' },
    { given: ['join'], with: ['compare', 'record'], error: '--join: cannot be combined with --compare or --record' },
    { given: ['junit'], without: ['record'], error: '--junit needs --record' },
    { given: ['failAbove', 'markdown'], without: ['compare'], error: '--fail-above and --markdown need --compare' },
    { given: ['markdown'], with: ['json'], error: '--markdown: cannot be combined with --json' },
    {
      given: ['out'],
      without: ['compare', 'record'],
      error:
        '--out: only works with --compare or --record; the report of a single run is written into its folder, as report.html',
    },
  ],
  notes: [
    'DIR is a result folder; its report.html is regenerated. If DIR contains result folders instead, their runs are listed.',
    'FROM and TO are durations since the first measured stage began, or dates and times, in UTC unless they have an offset. Either may be left out. A window is widened to whole rows. --window writes nothing into DIR.',
    'Exit codes: 0 written; 1 a folder is incomplete, or cannot be read or written; 7 --fail-above found a change for the worse; 9 it could not measure, as with a stalled client. With --record, the codes are as for "paceline accept".',
  ],
})
