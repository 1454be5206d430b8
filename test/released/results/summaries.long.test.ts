/** `paceline report` says about each folder of a release what that release said, in every field, except for what corrections.ts names. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { FORMAT, type RunSummary } from '../../../src/criteria/mod.ts'
import { overviewOf } from '../../../src/report/mod.ts'
import { rebuildResults } from '../../../src/results/mod.ts'
import { CORRECTIONS, type Correction } from './corrections.ts'
import { type Difference, differences } from './differences.ts'
import { RELEASES, type Sample, samplesOf, unpack } from './samples.ts'
import { scenariosOf } from './scenarios.ts'

const SAMPLES = new Map<string, Sample>(
  RELEASES.flatMap((release) =>
    Object.entries(samplesOf(release)).map(([name, sample]) => [`${release}/${name}`, sample]),
  ),
)

interface Found extends Difference {
  readonly sample: string
  readonly isOfRebuild: boolean
}

interface Reported {
  /** From the whole folder. */
  readonly read: RunSummary
  /** From the decisions and the agents' reports, after a file was lost. */
  readonly rebuilt: RunSummary
  readonly found: readonly Found[]
}

async function report(sample: string, files: Sample): Promise<Reported> {
  const dir = mkdtempSync(path.join(tmpdir(), 'paceline-released-'))
  const asPrinted = async (): Promise<RunSummary> => JSON.parse(JSON.stringify(await rebuildResults(dir)))
  try {
    unpack(files, dir)
    const read = await asPrinted()
    rmSync(path.join(dir, 'perf_log.tsv'))
    const rebuilt = await asPrinted()

    const released = JSON.parse(files['summary.json'] ?? '')
    const found = [read, rebuilt].flatMap((today) =>
      differences(released, today).map((one) => ({ ...one, sample, isOfRebuild: today === rebuilt })),
    )
    return { read, rebuilt, found }
  } finally {
    rmSync(dir, { recursive: true })
  }
}

const known = new Map<string, Reported>()

async function reported(sample: string): Promise<Reported> {
  const made = known.get(sample) ?? (await report(sample, SAMPLES.get(sample) ?? {}))
  known.set(sample, made)
  return made
}

function explains(correction: Correction, found: Found): boolean {
  if (correction.isOfRebuild && !found.isOfRebuild) return false
  return correction.samples.test(found.sample) && correction.path.test(found.path) && correction.allows(found)
}

/** What some formats lack. If a reader took the default of such a field for a result, it would disagree with the reports. */
function derivedIn({ verdict, answers, stages }: RunSummary): unknown {
  return {
    verdict,
    answers: answers.map(({ name, verdict }) => ({ name, verdict })),
    stages: stages.map(({ outcome, absent, excluded, failures }) => ({
      outcome,
      absent,
      excluded,
      failed: failures.map(({ op, failed }) => [op, failed]),
    })),
  }
}

it("each release has a sample of each of its features, and the last one has at least the format before today's", async () => {
  const wanted = RELEASES.flatMap((release) => scenariosOf(release).map(({ name }) => `${release}/${name}`))
  expect([...SAMPLES.keys()].sort()).toEqual(wanted.sort())
  expect((await reported(`${RELEASES.at(-1)}/loads`)).read.format).toBeGreaterThanOrEqual(FORMAT - 1)
})

it.each([...SAMPLES.keys()])('%s keeps its summary, read or rebuilt', async (sample) => {
  const { read, rebuilt, found } = await reported(sample)
  expect([read.damaged, rebuilt.damaged, rebuilt.format]).toEqual([undefined, undefined, Math.max(5, read.format)])
  expect(found.filter((one) => !CORRECTIONS.some((correction) => explains(correction, one)))).toEqual([])
  expect(derivedIn(read)).toEqual(derivedIn(rebuilt))
})

it('the reasons for the verdicts of the last release are shown as in lines.txt', async () => {
  const lines: string[] = []

  for (const sample of [...SAMPLES.keys()].filter((name) => name.startsWith(`${RELEASES.at(-1)}/`))) {
    const { verdict, checks, remarks } = overviewOf((await reported(sample)).read)
    lines.push(`${sample}: ${verdict.word}`, ...checks.map(({ mark, text }) => `${mark} ${text}`), ...remarks, '')
  }
  await expect(lines.join('\n')).toMatchFileSnapshot('lines.txt')
})

it('each correction is needed', async () => {
  const all: Found[] = []
  for (const sample of SAMPLES.keys()) all.push(...(await reported(sample)).found)

  const explanations = all.map((one) => CORRECTIONS.filter((correction) => explains(correction, one)))
  const needed = new Set(explanations.filter(({ length }) => length === 1).flat())
  expect(CORRECTIONS.filter((one) => !needed.has(one)).map(({ why }) => why)).toEqual([])
})

describe('a field that a format lacks is not taken for a value', () => {
  it("failed operations of format 1 don't pass", async () => {
    expect((await reported('13608b9/errors')).read.verdict).toBe('doubtful')
  })

  it("an agent of format 4 is in time if its barrier didn't have to wait for it", async () => {
    const files = SAMPLES.get('3380ace/restart') ?? {}
    // Spaces keep the size that files.json knows.
    const decisions = (files['decisions.jsonl'] ?? '').replace(/,"(lostAt|backAt)":[\d.]+/g, ({ length }) =>
      ' '.repeat(length),
    )
    const { rebuilt } = await report('', { ...files, 'decisions.jsonl': decisions })
    expect(rebuilt).toMatchObject({ verdict: 'passed', away: [{ agent: 'agent-3', backIn: 2, isInTime: true }] })
  })
})
