/** Runs a plan with `paceline run`, and measures all its processes through /proc (Linux). */

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { promisify } from 'node:util'
import { orElse } from '../../src/shared/io-errors.ts'

const PACELINE = path.join(import.meta.dirname, '../../bin/paceline.js')
const LOOK_MS = 100
/** Of the times in /proc/PID/stat. */
const TICKS_PER_SECOND = 100

export interface Usage {
  /** Of the command and its agent, in user space and in the kernel. */
  readonly cpuSeconds: number
  /** The highest resident memory of the largest process. */
  readonly peakMiB: number
}

/** The plan and its results go into `folder`. Throws if the run fails. */
export async function runPlan(folder: string, plan: object, flags: readonly string[]): Promise<Usage> {
  const file = path.join(folder, 'plan.yaml')
  writeFileSync(file, JSON.stringify(plan))

  const before = childrenSeconds()
  const args = [PACELINE, 'run', file, '--agents', '1', '--out', path.join(folder, 'results'), ...flags]
  const run = promisify(execFile)(process.execPath, args, { maxBuffer: Number.POSITIVE_INFINITY })

  let peakMiB = 0
  const look = setInterval(() => {
    peakMiB = Math.max(peakMiB, ...familyOf(String(run.child.pid)).map(peakOf))
  }, LOOK_MS)
  await run.finally(() => clearInterval(look))

  return { cpuSeconds: childrenSeconds() - before, peakMiB }
}

/** CPU time of the children that have ended, with their own children: fields 16 and 17. The name before them may contain anything. */
function childrenSeconds(): number {
  const fields = statOf('self')
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND
}

/** From field 3. A process may end at any time. */
function statOf(pid: string): string[] {
  const stat = orElse(() => readFileSync(`/proc/${pid}/stat`, 'utf8'), '')
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')
}

function familyOf(pid: string): string[] {
  const all = readdirSync('/proc').filter((name) => /^\d+$/.test(name))
  const byParent = Map.groupBy(all, (one) => statOf(one)[1])
  const withChildren = (one: string): string[] => [one, ...(byParent.get(one) ?? []).flatMap(withChildren)]
  return withChildren(pid)
}

function peakOf(pid: string): number {
  const status = orElse(() => readFileSync(`/proc/${pid}/status`, 'utf8'), '')
  return Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1] ?? 0) / 1024
}
