/** Where the hosts of a run come from: an SSH host list, a Slurm job or Kubernetes pods. */

import { spawn } from 'node:child_process'
import { z } from 'zod'
import { PacelineError } from '../../shared/errors.ts'
import { type Host, type Output, outputOf } from './host.ts'

/** What `--attach` needs to find the hosts of a run again. */
export const siteSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('ssh'),
    user: z.string().nullable(),
    keyFile: z.string().nullable(),
    knownHosts: z.string().nullable(),
  }),
  z.object({ kind: z.literal('slurm'), job: z.string().nullable() }),
  z.object({ kind: z.literal('kubernetes'), context: z.string().nullable(), namespace: z.string().nullable() }),
])

export type Site = z.output<typeof siteSchema>

export interface Launcher {
  readonly site: Site
  /** The hosts come from a queue, so the peers of a detached run end with their plan. */
  readonly isQueued: boolean
  /** Gets hosts for a new run and returns their names. `release` may be called while it waits. */
  acquire(): Promise<readonly string[]>
  /** The hosts that an earlier command got for this run. */
  find(): Promise<readonly string[]>
  connect(target: string): Promise<Host>
  /** Gives back all hosts and removes what `acquire` made. */
  release(): Promise<void>
  /** Whether the files of the peers are still there after `release`. */
  readonly keepsFiles: boolean
  /** The flags with which `--attach` finds these hosts. */
  attachFlags(targets: readonly string[]): string
}

/** Tells the user what a launcher is doing or waiting for. */
export function say(text: string): void {
  process.stderr.write(`${text}\n`)
}

/** Runs a client such as kubectl or squeue. Ctrl-C doesn't reach it, so that tidying up can finish. */
export async function runClient(program: string, args: readonly string[], input = ''): Promise<Output> {
  try {
    return await outputOf(spawn(program, args, { stdio: 'pipe', detached: true }), [Buffer.from(input)])
  } catch (error) {
    const text = `Cannot run ${program}: install it, or add its folder to PATH`
    throw new PacelineError('NO_CLIENT', text, { exitCode: 2, cause: error })
  }
}
