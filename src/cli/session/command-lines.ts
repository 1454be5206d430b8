/** Writes commands for the user to copy, with the flags that lead to the same hosts and storage. Pure. */

import path from 'node:path'
import { shellWord } from '../../shared/width.ts'
import { type Options, PORT_DEFAULT, run } from '../arguments/command-table.ts'
import { hosts } from '../arguments/common-flags.ts'
import type { flagWords } from '../arguments/parse-arguments.ts'
import { isSlurmTask } from '../arguments/where.ts'

/** The command line that started or followed the plan. */
export type Started = Options<'run'> | Options<'submit'>

/** Joins words into a shell command for the user to copy, with quotes where needed. It is indented, so that a terminal doesn't break it. */
export function commandLine(words: readonly string[]): string {
  return `  ${words.map(shellWord).join(' ')}`
}

/**
 * Returns the `srun` words that start a command on the same nodes, if this process is a task of srun; otherwise none. Other nodes would
 * have other local disks.
 */
export function srunWords(command: Parameters<typeof isSlurmTask>[0]): string[] {
  return isSlurmTask(command) ? ['srun', `--nodelist=${process.env.SLURM_STEP_NODELIST}`, '--ntasks-per-node=1'] : []
}

/** The flags that choose the hosts and the storage of a run, and give access to them. */
const PLACE_FLAGS = [
  ...Object.keys(hosts),
  'ssh',
  'secretFile',
  'envFile',
  'allow',
  'endpoint',
  'insecure',
  'proxy',
  'vmIdentity',
]

/** The flags with which another run gets to the same storage, from any folder of this machine. */
export function placeFlags(command: Options<'run'>): Parameters<typeof flagWords>[0] {
  const { runAs, port, nodes, claim, storageClass, mount } = command
  const given: Readonly<Record<string, unknown>> = command
  const flags = run.flags
    .filter(({ key }) => PLACE_FLAGS.includes(key))
    .map(({ key, value }) => [
      key,
      value === 'FILE' && typeof given[key] === 'string' ? path.resolve(given[key]) : given[key],
    ])
  return {
    ...Object.fromEntries(flags),
    detach: false,
    nodes: nodes?.toString() ?? null,
    mount: claim === null && storageClass === null ? null : mount,
    runAs: runAs === null ? null : `${runAs.uid}:${runAs.gid}`,
    port: port === PORT_DEFAULT ? null : `${port}`,
  }
}
