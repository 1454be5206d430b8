/** Agents that are slow, frozen, cut off or killed at a barrier, on hosts that the command reaches over SSH. */

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { expectTrueEnd, FAULT_CASES, flagsOf, planWith } from '../e2e/agent-faults.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { SshHosts, whyNoSsh } from './ssh-hosts.ts'

describe.skipIf(whyNoSsh() !== null)('run --hosts', { timeout: 240_000 }, () => {
  let set: SshHosts
  let executable: string
  beforeAll(async () => {
    executable = buildExecutable()
    set = await SshHosts.create(3)
  }, 600_000)
  afterAll(async () => await set?.[Symbol.asyncDispose]())

  it.each(FAULT_CASES)('$policy: $kind the $who', async (one) => {
    writeFileSync(path.join(set.folder, 'plan.yaml'), planWith(one.policy))
    const words = ['run', 'plan.yaml', '--hosts', 'h1,h2,h3', '--allow', 'null://', ...flagsOf(one)]
    const { code, text } = await set.start([executable], words).ended

    expectTrueEnd(one, code, text, await readSummary(/^results: (.+)$/m.exec(text)?.[1] ?? expect.fail(text)))
    expect(set.net.hosts.flatMap((host) => set.processesOn(host))).toEqual([])
  })
})
