/** The live block on a terminal: its text, its width, and what happens when the window is resized. */

import { describe, expect, it, onTestFinished, vi } from 'vitest'
import {
  type AgentView,
  type PlanView,
  withDecision,
  withDigest,
  withLeaderless,
  withProgress,
} from '../../../src/agent/control/progress.ts'
import { renderBlock } from '../../../src/cli/terminal/live-lines.ts'
import { showProgress, showSpinner } from '../../../src/cli/terminal/mod.ts'
import { PLAIN_INTERVAL_MS, plainChanges, plainPauseMs, plainStatus } from '../../../src/cli/terminal/plain-lines.ts'
import { NOT_BEGUN } from '../../../src/io/mod.ts'
import { wantsColor } from '../../../src/shared/paint.ts'
import { columnsOf, printableLines } from '../../../src/shared/width.ts'
import { madeUpRun } from '../../results/samples.ts'
import { Screen } from './screen.ts'

const WIDTHS = [1, 2, 5, 12, 20, 40, 41, 60, 80, 120, 200, 400]
// biome-ignore lint/suspicious/noControlCharactersInRegex: colour codes begin with ESC
const COLOR = /\u001b\[[0-9;]*m/g

function agent(name: string, state: AgentView['state'] = 'working'): AgentView {
  const progress = {
    seconds: 3,
    ops: 123_456,
    bytes: 1e9,
    errors: 0,
    opsPerSecond: 41_152,
    bytesPerSecond: 3.4e8,
    p99Ns: 1_234_567,
    done: null,
  }
  return { peer: `id-${name}`, name, state, progress }
}

function view(changes: Partial<PlanView> = {}): PlanView {
  return {
    runId: 'demo',
    plan: 1,
    stages: [
      { name: 'fill', type: 'prepare', expectedSeconds: null },
      { name: 'read', type: 'execute', expectedSeconds: 10 },
    ],
    sequence: 2,
    openedAt: 1_000_000,
    agents: [agent('alpha'), agent('beta'), agent('gamma')],
    leader: 'alpha',
    skipped: '',
    unilateral: false,
    leaderless: null,
    end: null,
    ...changes,
  }
}

const NOW = 1_004_000

it('nobody waits for the working agents of a scaling step, until one of them is done', () => {
  const stages = [{ name: 'read', type: 'execute', expectedSeconds: 10, hasIdleAgents: true }] as const
  const idle = { ...agent('gamma', 'ready'), progress: null }
  const step = (first: AgentView) => ({ stages, sequence: 1, agents: [first, agent('beta'), idle] })

  expect(plainStatus(view(step(agent('alpha'))), NOW)).not.toContain('waiting for')
  expect(block(100, step(agent('alpha')))).toEqual(
    expect.arrayContaining(['  idle 1: gamma', '  running 2: alpha, beta']),
  )
  expect(plainStatus(view(step(agent('alpha', 'ready'))), NOW)).toContain('waiting for beta')
})

function block(width: number, changes: Partial<PlanView> = {}, color = false): string[] {
  return renderBlock(view(changes), { width, color, now: NOW })
}

describe('the live block', () => {
  it('has no p99 if the slowest agent has too few operations for one', () => {
    const figuresAt = (opsPerSecond: number): string | undefined => {
      const { progress, ...slow } = agent('beta')
      const agents = [agent('alpha'), { ...slow, progress: progress && { ...progress, opsPerSecond, p99Ns: 9e6 } }]
      return block(80, { agents })[1]
    }
    expect(figuresAt(100)).toMatch(/p99 9.00 ms$/)
    expect(figuresAt(99)).toMatch(/p99 -$/)
  })

  it('shows stage, progress, time left, rate, throughput, p99, agents and leader', () => {
    expect(block(80)).toEqual([
      `stage 2 of 2  read  ${'█'.repeat(14)}${'░'.repeat(20)}  40%  4.00 s, 6.00 s left`,
      '  370,368 ops   123,000 ops/s   973 MiB/s   p99 1.23 ms',
      '  running 3: alpha, beta, gamma',
      '  leader: alpha',
    ])
  })

  it('uses more lines in a narrow window', () => {
    expect(block(40)).toEqual([
      'stage 2 of 2  read',
      `  ${'█'.repeat(5)}${'░'.repeat(7)}  40%  4.00 s, 6.00 s left`,
      '  370,368 ops   123,000 ops/s',
      '  973 MiB/s   p99 1.23 ms',
      '  running 3: alpha, beta, gamma',
      '  leader: alpha',
    ])
  })

  it('lists agents by state', () => {
    const agents = [
      agent('a', 'ready'),
      agent('b'),
      agent('c', 'failed'),
      agent('d', 'dead'),
      agent('e', 'excluded'),
      agent('f', 'ready'),
    ]
    expect(block(80, { agents }).slice(2)).toEqual([
      '  done 2: a, f',
      '  waiting for 1: b',
      '  failed 1: c',
      '  lost 1: d',
      '  excluded 1: e',
      '  leader: alpha',
    ])
  })

  it('says which peers are missing if there is no leader, and when it gives up', () => {
    const agents = [agent('a', 'ready'), agent('b')]
    const leaderless = {
      plan: { number: 1, uid: 'u' },
      sinceMs: 3000,
      members: 2,
      missing: [{ name: 'b', reason: 'not answering' }],
      givesUpInMs: 41_200,
      next: 'quorum_lost',
    } as const
    expect(block(80, { agents, leaderless }).slice(4)).toEqual([
      '  b stopped answering, so too few agents remain',
      '  Waiting up to 42 s for it to come back; Ctrl-C stops now',
    ])
    expect(plainStatus(view({ agents, leaderless }), NOW)).toMatch(
      /s left, b stopped answering, so too few agents remain\. Waiting up to 42 s for it to come back; Ctrl-C stops now$/,
    )
  })

  it.each([
    [2, { b: 'dead' }, 'unilateral', 'Going on alone'],
    [2, { b: 'left' }, 'quorum_lost', 'Stopping'],
    [
      2,
      { b: 'refusing connections' },
      'quorum_lost',
      'Waiting up to 9 s in case a firewall is the cause; Ctrl-C stops now',
    ],
    [3, { b: 'dead', c: 'not answering' }, 'quorum_lost', 'Waiting up to 9 s for c to come back; Ctrl-C stops now'],
  ] as const)('only waits for agents that can come back: %i members, %o', (members, reasons, next, line) => {
    const missing = Object.entries(reasons).map(([name, reason]) => ({ name, reason }))
    const leaderless = { plan: { number: 1, uid: 'u' }, sinceMs: 3000, members, missing, givesUpInMs: 9000, next }
    expect(block(100, { agents: [agent('a', 'ready'), agent('b')], leaderless }).at(-1)).toBe(`  ${line}`)
  })

  it.each([
    ['dead', ['  running 1: a', '  lost 1: b']],
    ['not answering', ['  running 2: a, b']],
  ] as const)('without a leader, only calls an agent lost if it has ended: %s', (reason, groups) => {
    const plan = { number: 1, uid: 'u' }
    const missing = [{ name: 'b', reason }]
    const leaderless = { plan, sinceMs: 3000, members: 2, missing, givesUpInMs: 1000, next: 'quorum_lost' } as const
    const lines = block(80, withLeaderless(view({ agents: [agent('a'), agent('b')] }), leaderless))

    expect(lines.filter((line) => /^ {2}(running|lost) /.test(line))).toEqual(groups)
  })

  it('counts the agents that have no room', () => {
    const agents = Array.from({ length: 64 }, (_, index) => agent(`host-${index + 1}`))
    expect(block(60, { agents })[2]).toBe('  running 64: host-1, host-2, host-3, host-4 and 60 more')
  })

  it('says that results are being written after the last stage', () => {
    const after = 'All stages done. Writing results…'
    expect(block(80, { sequence: 3 })).toEqual([after])
    expect(plainStatus(view({ sequence: 3 }), NOW)).toBe(after)
  })

  it('shows escape sequences in stage names as text', () => {
    const stages = [{ name: 'a\u001b[2Jb\nc', type: 'prepare', expectedSeconds: null }]
    const lines = block(80, { stages, sequence: 1 })
    expect(lines.join('')).not.toMatch(/\p{Cc}/u)
  })

  it('shows them in messages of other peers as text, and keeps line breaks', () => {
    expect(printableLines('run a\n! \u001b]0;b\u0007\u009b2J\r\n')).toBe('run a\n! \\x1b]0;b\\x07\\u009b2J\n')
  })
})

describe('no line is wider than the window', () => {
  const agents = Array.from({ length: 9 }, (_, index) =>
    agent(`a-rather-long-name-${index}`, index < 3 ? 'failed' : 'ready'),
  )
  const stages = [{ name: '読み取り 🚴🚴 of a stage with a long name indeed', type: 'execute', expectedSeconds: 10 }]
  for (const width of WIDTHS) {
    it(`${width} columns`, () => {
      const views: Partial<PlanView>[] = [{}, { agents, stages, sequence: 1, unilateral: true }, { sequence: 0 }]
      for (const changes of views) {
        for (const color of [true, false]) {
          const lines = block(width, changes, color).map((line) => line.replaceAll(COLOR, ''))
          for (const line of lines) expect(columnsOf(line), line).toBeLessThanOrEqual(width)
          expect(lines.join('')).not.toContain('\n')
        }
      }
    })
  }

  it('counts two columns for wide characters, none for marks and joiners', () => {
    expect([columnsOf('abc'), columnsOf('読む'), columnsOf('🚴'), columnsOf('e\u0301\u200d')]).toEqual([3, 4, 2, 1])
  })
})

describe('when the window is resized', () => {
  it('there is one complete block at the bottom, and none after the end', () => {
    const screen = new Screen(80)
    const display = showProgress(screen, view(), { mode: 'live', color: true })
    const kept: string[] = []
    for (const [step, width] of [...WIDTHS, ...WIDTHS.toReversed(), 80, 40, 200].entries()) {
      screen.resize(width)
      display.print(`line ${step}`)
      kept.push(`line ${step}`)
      expect(screen.lines.slice(0, kept.length)).toEqual(kept)
      expect(screen.wrapped.filter((line) => !line.startsWith('line'))).toEqual([])
      expect(screen.cursorShown).toBe(false)
    }
    expect(screen.lines.slice(kept.length).join('\n')).toContain('leader: alpha')
    display.close()
    expect(screen.lines).toEqual(kept)
    expect([screen.cursorShown, screen.listeners]).toEqual([true, 0])
  })

  it('no remains are left if the terminal wrapped the block before the program knew the new width', () => {
    const screen = new Screen(120)
    const display = showProgress(screen, view(), { mode: 'live', color: true })
    display.print('kept')
    for (const width of [100, 60, 41, 20, 7, 60, 30]) {
      screen.pull(width)
      display.print(`pulled to ${width}`)
      screen.resize(width)
    }
    display.close()
    expect(screen.lines).toEqual(['kept', ...[100, 60, 41, 20, 7, 60, 30].map((width) => `pulled to ${width}`)])
  })

  it('the block leaves the last row free', () => {
    const screen = new Screen(40)
    screen.rows = 4
    const display = showProgress(screen, view(), { mode: 'live', color: false })
    display.print('kept')
    expect(screen.lines).toHaveLength(1 + 3)
    display.close()
  })
})

it('a spinner leaves nothing behind', () => {
  const screen = new Screen(30)
  const spinner = showSpinner(screen, 'waiting for the local peers to start')
  expect(screen.lines.join('\n')).toMatch(/^. waiting for the local peers…$/)
  spinner.close()
  expect([screen.lines, screen.cursorShown]).toEqual([[], true])
})

describe('without a terminal', () => {
  it('prints plain lines without escape sequences', () => {
    const screen = new Screen(80)
    const display = showProgress(screen, view({ sequence: 1 }), { mode: 'plain', color: false })
    display.update(view({ sequence: 2, leader: 'beta', agents: [agent('alpha', 'dead'), agent('beta')] }))
    display.close()
    expect(screen.lines).toEqual([
      'beta took over from alpha as leader',
      'alpha was lost',
      'stage 2 of 2 (read): started',
    ])
    expect(screen.raw).not.toContain('\u001b')
  })

  it('says once that all stages are done', () => {
    vi.useFakeTimers({ now: NOW })
    onTestFinished(() => void vi.useRealTimers())
    const screen = new Screen(80)

    const display = showProgress(screen, view({ sequence: 3 }), { mode: 'plain', color: false })
    vi.advanceTimersByTime(4 * PLAIN_INTERVAL_MS)
    display.close()

    expect(screen.lines).toEqual(['All stages done. Writing results…'])
  })

  it('prints fewer lines about long stages', () => {
    const hours = (number: number) => number * 3_600_000
    expect(plainPauseMs(10_000)).toBeLessThan(PLAIN_INTERVAL_MS)
    expect(plainPauseMs(hours(1))).toBe(179_500)
    expect(plainPauseMs(hours(72))).toBe(599_500)
  })

  it('names the agent that caused an abort once', () => {
    const member = (name: string) => ({ peer: `id-${name}`, name, incarnation: '1' })
    const before = view({ sequence: 1 })
    const after = withDecision(
      before,
      {
        kind: 'abort',
        plan: { number: 1, uid: 'one' },
        sequence: 1,
        leader: 'alpha',
        ballot: { term: 1, peer: 'id-alpha' },
        policy: 'all_or_nothing',
        members: [member('alpha'), member('beta'), member('gamma')],
        excluded: [{ peer: 'id-beta', name: 'beta', reason: 'failed' }],
        reports: [],
        ending: { code: 'other', text: 'all_or_nothing: beta failed' },
      },
      false,
      NOW,
    )
    expect(plainChanges(before, after)).toEqual(['beta failed'])
    expect(plainChanges(after, { ...after })).toEqual([])
    expect(after.agents.map(({ name, state }) => [name, state])).toEqual([
      ['alpha', 'working'],
      ['beta', 'failed'],
      ['gamma', 'working'],
    ])
  })

  it('says who is silent and for how long, and what is known once that agent is lost', () => {
    const { peer } = agent('beta')
    const tell = (before: PlanView, more: object) =>
      withDigest(before, {
        ...{ plan: { number: 1, uid: 'one' }, sequence: before.sequence, digestSequence: 1 },
        ...{ ready: [], waiting: [], failed: [], dead: [], ...more },
      })
    const healthy = view({ agents: [agent('alpha'), agent('beta')] })
    const silent = tell(healthy, { waiting: [peer], silent: [{ peer, forMs: 12_300, lostInMs: 47_700 }] })
    const sentence = 'no answer from beta for 12 s; waiting up to 48 s more'

    expect(plainChanges(healthy, silent)).toEqual([sentence])
    expect(plainChanges(silent, silent)).toEqual([])
    expect(plainStatus(silent, NOW)).toContain(sentence)
    expect(renderBlock(silent, { width: 100, color: false, now: NOW })).toContain(`  ${sentence}`)
    expect(plainStatus(tell(silent, { waiting: [peer] }), NOW)).not.toContain('no answer')

    const lost = tell(silent, { dead: [peer], silent: [{ peer, forMs: 60_010 }] })
    expect(plainChanges(silent, lost)).toEqual(['beta was lost (no answer for 60 s)'])
    expect(plainChanges(silent, tell(silent, { dead: [peer], ended: [peer] }))).toEqual([
      'beta was lost (its process ended)',
    ])
  })

  it("an agent that has announced its kill isn't called lost", () => {
    const [alpha, beta] = [agent('alpha'), agent('beta')]
    const healthy = view({ agents: [alpha, beta] })
    const last = { ...NOT_BEGUN, isOver: true, isKilled: true }
    const told = withProgress(healthy, beta.peer, healthy.sequence, last, NOW)
    const gone = withDigest(told, {
      ...{ plan: { number: 1, uid: 'one' }, sequence: told.sequence, digestSequence: 1 },
      ...{ ready: [], waiting: [], failed: [], dead: [alpha.peer, beta.peer], ended: [alpha.peer, beta.peer] },
    })

    expect(plainChanges(healthy, told)).toEqual([])
    expect(plainChanges(told, gone)).toEqual(['beta was killed by --kill', 'alpha was lost (its process ended)'])
    const block = renderBlock(gone, { width: 100, color: false, now: NOW }).map((line) => line.trim())
    expect(block).toEqual(expect.arrayContaining(['killed 1: beta', 'lost 1: alpha']))
  })

  it('an agent that was lost and answers again is back', () => {
    const lost = view({ agents: [agent('alpha'), agent('beta', 'dead')] })
    const back = view({ agents: [agent('alpha'), agent('beta', 'ready')] })
    expect(plainChanges(back, lost)).toEqual(['beta was lost'])
    expect(plainChanges(lost, back)).toEqual(['beta is back'])
  })

  it("a lost agent isn't back just because a new leader waits for it again", () => {
    const beta = agent('beta')
    const tell = (before: PlanView, as: 'dead' | 'waiting') =>
      withDigest(before, {
        ...{ plan: { number: 1, uid: 'one' }, sequence: before.sequence, digestSequence: 1 },
        ...{ ready: [], waiting: [], failed: [], dead: [] },
        [as]: [beta.peer],
      })
    const report = (before: PlanView) => withProgress(before, beta.peer, before.sequence, beta.progress as never, NOW)
    const lost = tell(report(view({ agents: [beta] })), 'dead')
    expect(plainChanges(lost, tell(lost, 'waiting'))).toEqual([])
    expect(plainChanges(lost, tell(report(lost), 'waiting'))).toEqual(['beta is back'])
  })

  it('follows NO_COLOR, TERM=dumb and FORCE_COLOR, in this order', () => {
    const ask = (isTerminal: boolean, env: Record<string, string>) => wantsColor(isTerminal, env)
    expect(ask(true, { TERM: 'xterm' })).toBe(true)
    expect(ask(true, { TERM: 'xterm', NO_COLOR: '1', FORCE_COLOR: '1' })).toBe(false)
    expect(ask(true, { TERM: 'xterm', NO_COLOR: '' })).toBe(true)
    expect(ask(true, { TERM: 'dumb' })).toBe(false)
    expect([ask(false, {}), ask(false, { FORCE_COLOR: '1' })]).toEqual([false, true])
  })
})

it('a peer that leaves in good order is called lost once, and never back', () => {
  const before = view({ agents: [agent('alpha'), agent('beta', 'dead')] })
  const { decisions } = madeUpRun({
    agents: ['alpha', 'beta'],
    stages: [{ name: 'fill', leader: 'alpha', term: 1, works: {}, excluded: [{ name: 'beta', reason: 'left' }] }],
  })
  const known: PlanView = { ...before, agents: before.agents.map((one) => ({ ...one, peer: `peer-${one.name}` })) }
  const after = decisions.slice(1).reduce((last, decision) => withDecision(last, decision, false, NOW), known)
  expect(plainChanges(known, after)).toEqual([])
  expect(plainChanges(before, view({ agents: [agent('alpha'), agent('beta', 'excluded')] }))).toEqual([
    'beta was excluded',
  ])
})

it('shows no rate when the agents have stopped reporting', () => {
  const agents = [{ ...agent('alpha'), heardAt: NOW - 10_000 }]
  expect(plainStatus(view({ agents }), NOW)).toContain('123,456 ops, no news from the agents for 10 s, 40%')
  expect(block(80, { agents })[1]).toBe('  123,456 ops   no news from the agents for 10 s')
  expect(plainStatus(view({ agents: [...agents, { ...agent('beta'), heardAt: NOW }] }), NOW)).toContain('41,200 ops/s')
})

it("doesn't blame all agents if the only one that still works is silent", () => {
  const alpha = { ...agent('alpha'), heardAt: NOW - 10_000 }
  const statusWith = (one: AgentView) => plainStatus(view({ agents: [one, agent('beta', 'ready')] }), NOW)

  expect(statusWith(alpha)).toContain('no news from alpha for 10 s')
  expect(statusWith({ ...alpha, silentMs: 9000 })).toMatch(/ops, rate unknown, .* no answer from alpha for 9 s$/)
})

it('shows how many operations wait while the storage pauses, and the age of the oldest', () => {
  const paused = (name: string, oldestMs: number): AgentView => {
    const { progress, ...rest } = agent(name)
    return {
      ...rest,
      progress: progress && { ...progress, waiting: { kinds: ['write'], pausedMs: 8000, ops: 4, oldestMs } },
    }
  }
  const agents = [paused('alpha', 7900), paused('beta', 8100)]
  const sentence = 'no write has succeeded for 8.00 s: 8 waiting, the oldest for 8.10 s'
  expect(plainStatus(view({ agents }), NOW)).toContain(sentence)
  expect(block(80, { agents })).toContain(`  ${sentence}`)
  expect(plainStatus(view({ agents: [...agents, agent('gamma')] }), NOW)).toContain('succeeded on alpha, beta for')
})

it('shows no throughput for operations that count no bytes', () => {
  const { progress, ...rest } = agent('alpha')
  const agents = [{ ...rest, progress: progress && { ...progress, bytes: 0, bytesPerSecond: 0 } }]
  expect(plainStatus(view({ agents }), NOW)).toContain('123,456 ops, 41,200 ops/s, 40%')
})
