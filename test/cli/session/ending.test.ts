/** Every end of a plan has a last line with its verdict, also without results. */

import { readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { run } from '../../../src/cli/arguments/command-table.ts'
import { tellEnd } from '../../../src/cli/session/ending.ts'
import { whyOf } from '../../../src/cli/session/last-lines.ts'
import { type Outcome, quitBy } from '../../../src/cli/session/outcome.ts'
import { describeAwaitedStop } from '../../../src/cli/session/unconfirmed.ts'
import { tellNotices } from '../../../src/cli/terminal/notices.ts'
import { repeatVerdict, say } from '../../../src/cli/terminal/say.ts'
import { sayWhile } from '../../../src/cli/terminal/spinner.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { gets, planOf, summaryOf } from '../../results/runs.ts'
import { Screen } from '../terminal/screen.ts'

afterEach(() => void vi.restoreAllMocks().unstubAllEnvs())

function printed(end: Partial<Outcome>, after = (): void => {}): { stdout: string; all: string } {
  const texts = { stdout: '', all: '' }
  for (const stream of [process.stdout, process.stderr]) {
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      if (stream === process.stdout) texts.stdout += text
      texts.all += text
      return true
    })
  }
  tellEnd({ ...quitBy('SIGINT'), ...end } as Outcome, 'run', run.schema.parse({}).options)
  after()
  return texts
}

const lastLine = (text: string) => text.trimEnd().split('\n').at(-1)

it.each([
  ['interrupted', 130, 'UNFINISHED'],
  ['rejected', 4, 'FAILED'],
  ['lost', 6, 'UNFINISHED'],
  ['lost', 4, 'FAILED'],
  ['aborted', 1, 'UNFINISHED'],
  ['quorum_lost', 3, 'FAILED'],
] as const)('%s without results, exit code %i: %s, and the reason once', (status, exit, word) => {
  const { stdout, all } = printed({ status, exit, ending: { code: 'other', text: 'the reason' }, reason: 'the reason' })
  expect([stdout, all].map(lastLine)).toEqual(Array(2).fill(`${word}   no result folder`))
  expect(all.split('the reason')).toHaveLength(2)
})

it('a command that only stops watching is detached, unless the plan has lost data', () => {
  expect(lastLine(printed({ is: 'goes_on', isDetached: true }).all)).toMatch(/^DETACHED /)
  expect(lastLine(printed({ is: 'goes_on', isDetached: true, exit: 8 }).all)).toMatch(/^DATA LOST /)
})

it.each([
  [undefined, '--set perf_log.interval=1s'],
  ['load null://x put', '--interval 1s'],
])('the note about wide rows has a flag that its command takes: %s', (line, flag) => {
  const plan = parsePlan('target: null://x/\nduration: 24h\nworkload: [{ op: put, path: d/, size: 1KiB }]')
  expect(printed({}, () => tellNotices({ plan, line }, 1)).all).toContain(`For one a second, add ${flag}`)
})

it('an abort only promises a time if the agents that have answered are a majority', () => {
  expect(describeAwaitedStop(['c'], 3)).toBe('waiting up to 21 s for c to stop and report')
  expect(describeAwaitedStop(['b', 'c'], 3)).toBe('waiting for b, c to stop and report')
})

it('the verdict is printed again after a late warning', () => {
  const summary = summaryOf(planOf('type: execute, expect: { ops_above: 99 }'), [gets(10)])
  const end = { status: 'completed', exit: 7, summary, results: { dir: 'results/a', isWhole: true } } as const
  const { all } = printed(end, () => {
    say('warning: a host is gone')
    repeatVerdict()
  })
  expect(all).toMatch(/a host is gone\nNOT MET {3}results\/a\/report\.html\n/)
})

it('on a terminal, a wait for a host leaves no line, so the verdict stands there once', async () => {
  const screen = new Screen(100)
  const { isTTY } = process.stderr
  vi.stubEnv('TERM', 'xterm')
  printed({})
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => screen.write(String(text)) === undefined)

  process.stderr.isTTY = true
  await sayWhile('waiting for h1', Promise.resolve()).finally(() => Object.assign(process.stderr, { isTTY }))
  repeatVerdict()

  expect(screen.raw).toContain('waiting for h1')
  expect(screen.lines).toEqual([])
})

it.each([
  ['name: diagnose', true],
  ['made_by: check', false],
  ['made_by: diagnose', false],
])('after a lost agent, a plan with "%s" gets advice that its command takes', (key, takesFlag) => {
  const last = { aborted: 'c was lost', excluded: [{ name: 'c', reason: 'dead' }] } as const
  const yaml = `${key}\n${planOf('type: execute')}`
  const summary = summaryOf(yaml, [gets(10)], { agents: ['a', 'b', 'c'], status: 'aborted', last })
  const why = whyOf({ is: 'ended', status: 'aborted', reason: '', exit: 1, summary })

  expect(why).toMatch(/survives such a loss|Run the command again/)
  expect(why.includes('--set barrier')).toBe(takesFlag)
})

function withoutFolder(): Partial<Outcome> {
  const prepare = '{ order: 0, type: prepare, ensure_objects: [{ count: 1, size: 1 }] }'
  const yaml = `target: file:///mnt/test/\ndistributed: { stages: [${prepare}, { order: 1, type: cleanup }] }\n`
  const summary = summaryOf(yaml, [{ seconds: 1 }], { status: 'aborted', last: { aborted: 'cancelled' } })
  return { status: 'aborted', summary, source: parsePlan(yaml) }
}

it('without a result folder, the cleanup command names a copy of the plan', () => {
  const end = withoutFolder()
  const [, file = ''] = /paceline run (\S+paceline-plan-\S+) --cleanup-run run/.exec(printed(end).all) ?? []
  expect(readFileSync(file, 'utf8')).toBe(end.source?.yaml)
  rmSync(path.dirname(file), { recursive: true })
})

it('without a temp folder too, it asks for the plan', () => {
  vi.stubEnv('TMPDIR', '/dev/null')
  expect(printed(withoutFolder()).all).toMatch(/in place of PLAN\.yaml.*\n +paceline run PLAN\.yaml --cleanup-run/)
})

it('names the cause that a launcher has added to the reason of the results', () => {
  const summary = summaryOf(planOf('name: read, type: execute'), [gets(1)], {
    status: 'quorum_lost',
    reason: 'lost all peers',
  })
  const reason = 'lost all peers. Slurm ended job 9 at its time limit'
  expect(
    whyOf({
      is: 'ended',
      status: 'lost',
      exit: 3,
      reason,
      summary,
      additions: ['Slurm ended job 9 at its time limit'],
    }),
  ).toContain(reason)
})

it('names its --attach if the plan may go on, also with the results of a minority', () => {
  const summary = summaryOf(planOf('type: execute'), [gets(1)], { status: 'quorum_lost' })
  const { all } = printed({ is: 'goes_on', status: 'lost', exit: 6, reason: 'use --attach', summary })
  expect([all, lastLine(all)]).toEqual([expect.stringContaining('use --attach'), expect.stringMatching(/^UNFINISHED/)])
})
