/** Runs jobs one after another. Each runs exactly once, whatever became of the others. */

import { spawn } from 'node:child_process'
import console from 'node:console'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { type Job, quoted } from './choose.ts'
import type { TestEvent } from './reporter.ts'
import { clock, failuresOf, type Outcome, summaryOf } from './summary.ts'

const REPORTER = fileURLToPath(new URL('reporter.ts', import.meta.url))
/** How long processes may clean up after SIGTERM. */
const GRACE_MS = 5000

/** Returns the exit code. After Ctrl-C, it still tells what has failed so far. */
export async function runJobs(jobs: readonly Job[]): Promise<number> {
  const interrupt = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => interrupt.abort())

  const outcomes: Outcome[] = []
  for (const job of jobs) {
    if (interrupt.signal.aborted) break

    console.log(`\n== ${clock(performance.now())} ${job.part}: ${job.command}`)
    const outcome = await runJob(job, interrupt.signal)
    outcomes.push(outcome)
    console.log(`== ${job.part}: ${failuresOf(outcome).length === 0 ? 'passed' : 'FAILED'} in ${clock(outcome.ms)}`)
  }

  console.log(summaryOf(outcomes))
  return outcomes.flatMap(failuresOf).length === 0 ? 0 : 1
}

async function runJob(job: Job, interrupt: AbortSignal): Promise<Outcome> {
  const began = performance.now()
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-ci-'))
  const eventFile = path.join(folder, 'events.jsonl')
  writeFileSync(eventFile, '')

  const reporters = job.hasSuites ? ` --reporter=default --reporter=${quoted(REPORTER)}` : ''
  const child = spawn('bash', ['-c', job.command + reporters], {
    // A process group of its own, which can be ended as a whole.
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, PACELINE_TEST_EVENTS: eventFile },
  })

  const timeout = AbortSignal.timeout(job.limitMs)
  let trouble: string | null = null
  try {
    const [code, signal] = await once(child, 'exit', { signal: AbortSignal.any([timeout, interrupt]) })
    if (code !== 0) trouble = `It ended with ${signal ?? `exit code ${code}`}.`
  } catch (error) {
    trouble = timeout.aborted ? `It didn't end within ${job.limitMs / 1000} s.` : String(error)
  }

  if (child.pid !== undefined) await endGroup(child.pid)
  if (interrupt.aborted) trouble = 'It was interrupted, and no later command ran.'

  const lines = readFileSync(eventFile, 'utf8').split('\n').slice(0, -1)
  rmSync(folder, { recursive: true })
  return { job, trouble, ms: performance.now() - began, events: lines.map((line): TestEvent => JSON.parse(line)) }
}

/** What a job leaves running would disturb the next one. */
async function endGroup(leader: number): Promise<void> {
  const deadline = performance.now() + GRACE_MS
  try {
    process.kill(-leader, 'SIGTERM')
    while (performance.now() < deadline) {
      await sleep(50)
      process.kill(-leader, 0)
    }
    process.kill(-leader, 'SIGKILL')
  } catch (error) {
    const isEmpty = (error as { code?: string }).code === 'ESRCH'
    if (!isEmpty) throw error
  }
}
