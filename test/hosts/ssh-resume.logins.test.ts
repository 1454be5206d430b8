/** `paceline run --resume --hosts` after a power cut of all hosts, against the log of a bucket. */

import { existsSync, readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { startBucketOnHub } from '../bucket/process.ts'
import { buildExecutable } from '../e2e/executable.ts'
import { CURVE, expectWholeCurve, filesIn, isInStep, KEYS, offeredIn, until } from '../e2e/resume/runs.ts'
import { SshHosts, whyNoSsh } from './ssh-hosts.ts'

describe.skipIf(whyNoSsh() !== null)('run --resume --hosts', { timeout: 600_000 }, () => {
  it('goes on with step 7 after a power cut, and again after Ctrl-C with the printed command', async () => {
    const program = [buildExecutable()]
    await using set = await SshHosts.create(2)
    const { endpoint, log } = await startBucketOnHub(set.net, { folder: 'bench/' })
    const out = path.join(set.folder, 'results')
    const newest = (): string => path.join(out, readdirSync(out).sort().at(-1) ?? '')
    const putsOfStep = (): number => log.filter((one) => isInStep(7, one)).length

    writeFileSync(path.join(set.folder, 'plan.yaml'), CURVE.replace('iops: 40', 'iops: 3'))
    const keys = Object.entries({ ...KEYS, AWS_ENDPOINT_URL: endpoint }).map(([name, value]) => `${name}=${value}\n`)
    writeFileSync(path.join(set.folder, 's3.env'), keys.join(''), { mode: 0o600 })
    const flags = ['--hosts', 'h1,h2', '--env-file', 's3.env']

    const first = set.start(program, ['run', 'plan.yaml', ...flags])
    await until(() => putsOfStep() > 2)
    first.child.kill('SIGSTOP')
    for (const host of set.net.hosts) set.powerOff(host)
    first.child.kill('SIGKILL')
    for (const host of set.net.hosts) await set.boot(host)
    const old = newest()
    const files = filesIn(old)
    const before = log.splice(0)

    const second = set.start(program, ['run', '--resume', old, ...flags])
    await until(() => putsOfStep() > 0 || second.child.exitCode !== null)
    second.child.kill('SIGINT')
    expect((await second.ended).code, second.text()).toBe(130)
    expect(existsSync(path.join(newest(), 'attempt-1/agents/h2/events.jsonl'))).toBe(true)
    before.push(...log.splice(0))

    const { code, text } = await set.start(program, offeredIn(second.text())).ended
    expect(code, text).toBe(0)
    expectWholeCurve(await readSummary(newest()), before, log)
    expect(filesIn(old)).toEqual(files)
    expect(set.net.hosts.flatMap((host) => [...set.runsOn(host), ...set.processesOn(host)])).toEqual([])
  })
})
