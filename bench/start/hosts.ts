/**
 * The time from the start of a command to its first read, on three hosts over SSH that have the executable already. Each PROGRAM is
 * another installation's folder, or an executable, and takes turns with this checkout. It needs root and sshd, as test/hosts does.
 */

import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { SshHosts, whyNoSsh } from '../../test/hosts/ssh-hosts.ts'
import { median } from '../statistics.ts'
import { ratiosOf, takeTurns } from '../turns.ts'

const HOSTS = 3
const ONE_BLOCK = ['read', '--size', '4k', '--block-size', '4k', '--once', '--concurrency', '1']

/** Seconds since the start of the command. */
interface Times {
  readonly firstRead: number
  readonly end: number
}

/** Prints a line for each program. The first one is compared with the others. */
export async function timeOnHosts(programs: readonly string[], runs: number): Promise<void> {
  const why = whyNoSsh()
  if (why !== null) throw new Error(`Cannot make hosts: ${why}`)

  await using hosts = await SshHosts.create(HOSTS)
  // The hosts share this folder with this machine.
  const storage = mkdtempSync('/var/tmp/paceline-start-')
  try {
    const loads = programs.map((program) => () => loadOnce(hosts, program, storage))
    // The first run copies the program, and saves its compiled code.
    for (const load of loads) await load()
    const results = await takeTurns(loads, Math.ceil(runs / 2))

    const firstReads = results.map((times) => times.map(({ firstRead }) => firstRead))
    for (const [at, program] of programs.entries()) {
      const own = firstReads[at] ?? []
      const end = median(results[at]?.map(({ end }) => end) ?? [])
      const ratio = median(ratiosOf(firstReads[0] ?? [], own)).toFixed(2)
      const times = `first read after ${median(own).toFixed(2)} s, end after ${end.toFixed(2)} s`
      console.log(`${program}: ${times}${at === 0 ? '' : `; this checkout takes ${ratio} of that to the first read`}`)
    }
  } finally {
    rmSync(storage, { recursive: true, force: true })
  }
}

async function loadOnce(hosts: SshHosts, program: string, storage: string): Promise<Times> {
  const words = statSync(program).isFile() ? [program] : [process.execPath, path.join(program, 'bin/paceline.js')]
  const names = hosts.net.hosts.map(({ name }) => name).join(',')
  const out = mkdtempSync(path.join(hosts.folder, 'results-'))

  const since = Date.now()
  const { code, text } = await hosts.start(words, ['load', storage, ...ONE_BLOCK, '--hosts', names, '--out', out]).ended
  const end = Date.now()
  if (code !== 0) throw new Error(`${program} ended with ${code}: ${text}`)
  return { firstRead: (firstReadIn(out) - since) / 1000, end: (end - since) / 1000 }
}

/** When the first agent began to read, by the agents' logs. The hosts have this machine's clock. */
function firstReadIn(out: string): number {
  const logs = readdirSync(out, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('events.jsonl'))
  const starts = logs
    .flatMap((file) => readFileSync(path.join(out, file), 'utf8').trim().split('\n'))
    .map((line): { event: string; stage?: string; time: number } => JSON.parse(line))
    .filter(({ event, stage }) => event === 'stage.started' && stage?.startsWith('read'))
  if (starts.length === 0) throw new Error(`No log in ${out} has the start of a read`)
  return Math.min(...starts.map(({ time }) => time))
}
