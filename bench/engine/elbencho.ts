/** The same case with elbencho. It measures whole phases, so it has no warm-up. */

import { execFile, execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { z } from 'zod'
import { type Case, MIB, WRITE_BYTES, WRITE_OBJECT_BYTES } from './cases.ts'
import type { Figures, Timing } from './figures.ts'

const number = z.coerce.number()
const phase = z.object({
  phase_type: z.string(),
  last_done: z.object({
    elapsed_time_ms: number,
    entries: number.default(0),
    bytes: number.default(0),
    'cpu%': number,
  }),
})

/** Its mixes and rates are reported in other ways, which aren't read here. */
export function suitsElbencho(one: Case): boolean {
  return one.kind === 'read' ? !one.hasRate && (one.writePercent ?? 0) % 100 === 0 : one.kind !== 'folders'
}

export function hasElbencho(): boolean {
  try {
    execFileSync('elbencho', ['--version'], { stdio: 'ignore' })
    return true
  } catch {
    return false
  }
}

/** `folder` contains the files to read, or is empty for cases that create files. */
export async function runElbencho(one: Case, folder: string, timing: Timing): Promise<Figures> {
  const results = mkdtempSync(path.join(os.tmpdir(), 'paceline-elbencho-'))
  try {
    const json = path.join(results, 'phases.json')
    const { type, args } = phaseOf(one, folder, timing)
    const common = ['--nolive', '--no0usecerr', '--threads', String(one.threads), ...(one.direct ? ['--direct'] : [])]
    await promisify(execFile)('elbencho', [...common, '--jsonfile', json, ...args], { maxBuffer: 16 * MIB })
    const phases = readFileSync(json, 'utf8')
      .trim()
      .split('\n')
      .map((line) => phase.parse(JSON.parse(line)))
    const own = phases.find(({ phase_type: name }) => name === type)?.last_done
    if (own === undefined) throw new Error(`elbencho has no phase ${type}: ${phases.map((each) => each.phase_type)}`)
    const seconds = own.elapsed_time_ms / 1000
    const ops = one.kind === 'read' ? own.bytes / one.blockBytes : own.entries
    // It reports how busy the whole host was.
    const cpuSeconds = (own['cpu%'] / 100) * seconds * os.availableParallelism()
    return { ops, bytes: own.bytes, seconds, cpuUsPerOp: (cpuSeconds * 1e6) / ops }
  } finally {
    rmSync(results, { recursive: true })
  }
}

function phaseOf(one: Case, folder: string, { seconds }: Timing): { type: string; args: readonly string[] } {
  if (one.kind === 'read') {
    const files = readdirSync(folder).map((name) => path.join(folder, name))
    const writes = one.writePercent ?? 0
    const args = [
      writes === 0 ? '--read' : '--write',
      '--block',
      String(one.blockBytes),
      '--infloop',
      '--timelimit',
      String(Math.ceil(seconds)),
    ]
    return { type: writes === 0 ? 'READ' : 'WRITE', args: [...args, ...(one.random ? ['--rand'] : []), ...files] }
  }
  if (one.kind === 'write') {
    const count = WRITE_BYTES / WRITE_OBJECT_BYTES / one.threads
    return { type: 'WRITE', args: ['--write', ...files(count, WRITE_OBJECT_BYTES), '--block', String(MIB), folder] }
  }
  if (one.kind !== 'small') throw new Error(`elbencho has no case ${one.name}`)
  const { count, bytes } = one.files
  const size = one.step === 'create-empty' ? 0 : bytes
  const args = ['--write', ...files(count / one.threads, size), '--block', String(bytes)]
  switch (one.step) {
    case 'create-empty':
    case 'create':
      return { type: 'WRITE', args: [...args, folder] }
    case 'stat':
      return { type: 'STAT', args: [...args, '--stat', folder] }
    case 'read':
      return { type: 'READ', args: [...args, '--read', folder] }
    case 'delete':
      return { type: 'RMFILES', args: [...args, '--delfiles', folder] }
  }
}

/** For each thread, without folders of its own. */
function files(count: number, bytes: number): string[] {
  return ['--dirs', '0', '--files', String(count), '--size', String(bytes)]
}
