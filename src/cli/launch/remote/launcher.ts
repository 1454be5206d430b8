/** Where the hosts of a run come from: an SSH host list, a Slurm job or Kubernetes pods. */

import { spawn } from 'node:child_process'
import { z } from 'zod'
import { inputError } from '../../../shared/errors.ts'
import { shellWord } from '../../../shared/width.ts'
import { type Options, OUT_DEFAULT } from '../../arguments/command-table.ts'
import { flagWords } from '../../arguments/parse-arguments.ts'
import type { Launch } from '../../session/ending.ts'
import type { Announced } from '../../terminal/notices.ts'
import type { PodOptions } from '../kubernetes/pods.ts'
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
  z.object({
    kind: z.literal('kubernetes'),
    context: z.string().nullable(),
    namespace: z.string().nullable(),
    /** What replaces a lost pod, if the plan has `rejoin`. Only Paceline writes it. */
    pods: z.custom<PodOptions>().optional(),
  }),
])

export type Site = z.output<typeof siteSchema>

/** A host or a scheduler may not answer. Nothing is removed or given back on `unknown`. */
export type Answer = 'yes' | 'no' | 'unknown'

/** The flags of `paceline run` that name hosts. */
export type HostFlags = Partial<Pick<Options<'run'>, 'hosts' | 'slurm' | 'kubernetes' | 'namespace'>>

export interface Launcher {
  readonly site: Site
  /** Gets hosts for a new run and returns their names. `release` may be called while it waits. */
  acquire(): Promise<readonly string[]>
  /** The hosts that an earlier command got for this run. Throws if that is unknown. */
  find(): Promise<readonly string[]>
  /** For a scheduler: a launcher for each run that has hosts there. Throws if that is unknown. */
  ofAllRuns?(): Promise<readonly Launcher[]>
  connect(target: string): Promise<Host>
  /** Those of these hosts that are known to be gone with their files, as a deleted pod is. Empty if that is unknown. */
  goneOf(targets: readonly string[]): Promise<readonly string[]>
  /** Asks for a new host with the name and the volume of one that is gone. It may need several calls, as long as `goneOf` names it. */
  replace?(target: string): Promise<void>
  /** Why these hosts have ended, as a sentence without a period: a time limit, scancel, an eviction. Null if they haven't, or nobody knows. */
  whyEnded(targets: readonly string[]): Promise<string | null>
  /** Gives back the hosts and removes what `acquire` made. The files on the hosts in `kept` haven't arrived, so they must survive. */
  release(kept: readonly string[]): Promise<void>
  /** The flags with which another command finds these hosts. */
  flagsFor(targets: readonly string[]): HostFlags
}

export interface NewRun extends Announced, Pick<Launch, 'inputs' | 'ownFolders'> {
  readonly command: Options<'run'>
  readonly runId: string
}

/** Makes the launcher of one kind from a command line. */
export interface LauncherMaker {
  forRun(run: NewRun): Promise<Launcher>
  /** For `--attach`. `site`: what this machine has saved about the run; it may be of another kind. */
  forAttach(
    command: Pick<Options<'run'>, 'hosts' | 'hostsFile' | 'namespace'>,
    runId: string,
    site: Site | null,
  ): Promise<Launcher>
}

/** The command that fetches the results of a run, for a shell. */
export function attachCommand(runId: string, flags: HostFlags, out: string = OUT_DEFAULT): string {
  const words = flagWords({ attach: runId, ...flags, out: out === OUT_DEFAULT ? null : out })
  return ['paceline', 'run', ...words].map(shellWord).join(' ')
}

/**
 * Returns the `paceline abort` command for a run, for a shell. Without `flags`, that command only works on the machine that has started the
 * run.
 */
export function abortCommand(runId: string, flags: HostFlags = {}): string {
  return ['paceline', 'abort', ...flagWords({ runId, ...flags })].map(shellWord).join(' ')
}

/** kubectl waits forever for a server that has accepted its connection. It prints each pod that it has created, so only silence counts. */
const CLIENT_MS = 300_000

/**
 * Runs a local program such as kubectl or squeue, and returns its exit code and output, also if it fails. It is killed after 5 minutes
 * without output. Ctrl-C doesn't reach it, so that tidying up can finish. Throws a PacelineError `NO_CLIENT` if it can't be started.
 */
export async function runClient(
  program: string,
  args: readonly string[],
  input = '',
  env = process.env,
): Promise<Output> {
  try {
    const client = spawn(program, args, { stdio: 'pipe', detached: true, env })
    const timer = setTimeout(() => client.kill('SIGKILL'), CLIENT_MS)
    async function* printed(): AsyncGenerator<Buffer> {
      for await (const chunk of client.stdout) {
        timer.refresh()
        yield chunk
      }
    }
    const output = await outputOf(client, [Buffer.from(input)], printed()).finally(() => clearTimeout(timer))
    return client.killed ? { ...output, stderr: `${program} got no answer within ${CLIENT_MS / 1000} s` } : output
  } catch (error) {
    const text = `Cannot run ${program}: install it, or add its folder to PATH`
    throw inputError('NO_CLIENT', text, error)
  }
}
