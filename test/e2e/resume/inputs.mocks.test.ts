/** What a resumed run reads on this machine beside its folder. */

import { cpSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it, vi } from 'vitest'
import type { Options } from '../../../src/cli/arguments/command-table.ts'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { launchPlan } from '../../../src/cli/launch/launch.ts'
import { resumeRun } from '../../../src/cli/launch/resume.ts'
import { readUnfinished, withNewsOf } from '../../../src/cli/session/resume/resumed-run.ts'
import { say } from '../../../src/cli/terminal/say.ts'
import { Runs } from './runs.ts'

vi.mock('../../../src/cli/launch/launch.ts')
vi.mock('../../../src/cli/launch/former-peers.ts', () => ({
  findFormerPeersHere: async () => ({ stopped: [], folders: [] }),
}))
vi.mock('../../../src/cli/terminal/say.ts')

it("gives the launcher a replay's log again, and warns about an agent's unreadable decisions", async () => {
  await using runs = await Runs.create()
  const { folder, target } = runs.cluster
  const log = path.join(folder, 'trace.jsonl')
  const requests = [0, 60_000].map((timestamp) => ({ timestamp, input_length: 512, output_length: 1, hash_ids: [1] }))
  writeFileSync(log, requests.map((one) => `${JSON.stringify(one)}\n`).join(''))
  const first = runs.command(['replay', log, '--target', target, '--agents', '1', '--block-size', '4KiB'])
  await Promise.race([first.says('stage 2 of'), first.ended])
  first.kill('SIGINT')
  await runs.end(first, 130)

  const { options } = parseCommandLine(['run', '--resume', runs.newest], {}) as { options: Options<'run'> }
  await resumeRun(options, runs.newest)
  expect(vi.mocked(launchPlan).mock.lastCall?.[1].inputs).toEqual([log])

  const unfinished = await readUnfinished(runs.newest, { runId: null, agents: null })
  const damaged = path.join(folder, 'damaged')
  cpSync(runs.newest, damaged, { recursive: true })
  for (const content of ['no JSON\n', '']) {
    vi.mocked(say).mockClear()
    writeFileSync(path.join(damaged, 'decisions.jsonl'), content)
    await withNewsOf(unfinished, [damaged])
    expect(vi.mocked(say).mock.calls).toEqual([[expect.stringMatching(/^warning: .*decisions\.jsonl/)]])
  }
})
