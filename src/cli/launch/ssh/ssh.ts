/** One host reached by the system's `ssh`, with the user's own configuration. All commands share one connection. */

import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { PacelineError } from '../../shared/errors.ts'
import { Host, WHILE_INPUT_IS_OPEN } from '../remote/host.ts'
import type { Launcher } from '../remote/launcher.ts'

/** Settings of a plan's `distributed.ssh`. For missing ones, the user's configuration applies. */
export interface SshSettings {
  readonly user: string | null
  readonly keyFile: string | null
  readonly knownHosts: string | null
}

export const USUAL_SSH: SshSettings = { user: null, keyFile: null, knownHosts: null }

/** Notices a dead connection within half a minute. If it is lost, later commands open their own. */
const PATIENCE = ['-o', 'ConnectTimeout=10', '-o', 'ServerAliveInterval=10', '-o', 'ServerAliveCountMax=3']

/** Exit code of ssh if the connection failed. */
const SSH_FAILED = 255

/** `targets`: names, addresses or aliases of the SSH configuration, as the user wrote them. */
export function sshLauncher(targets: readonly string[], settings: SshSettings): Launcher {
  return {
    site: { kind: 'ssh', ...settings },
    isQueued: false,
    acquire: async () => targets,
    find: async () => targets,
    connect: (target) => SshHost.connect(target, settings),
    release: async () => {},
    goneOf: async () => [],
    whyEnded: async () => null,
    flagsFor: (some) => ({ hosts: some.join(',') }),
  }
}

class SshHost extends Host {
  readonly #settings: readonly string[]
  readonly #folder: string
  #connection: ChildProcess | null = null

  private constructor(target: string, settings: readonly string[], folder: string) {
    super(target)
    this.#settings = settings
    this.#folder = folder
  }

  /** Throws a PacelineError `SSH_FAILED` with the message of ssh. */
  static async connect(target: string, settings: SshSettings): Promise<SshHost> {
    // A socket's path may have about 100 characters.
    const folder = await mkdtemp(path.join(tmpdir(), 'pl-ssh-'))
    const host = new SshHost(target, [...settingsOf(settings), ...PATIENCE], folder)
    try {
      await host.#open()
    } catch (error) {
      await host.close()
      throw error
    }
    return host
  }

  /**
   * The connection that all others use. Nothing runs on the host for it: that would stay there if the network fails. So ssh doesn't
   * read our input, and a shell on this machine ends it once we are gone.
   */
  async #open(): Promise<void> {
    const master = ['-o', 'ControlMaster=yes', '-o', 'ControlPersist=no', ...this.#control]
    const tell = ['-o', 'PermitLocalCommand=yes', '-o', 'LocalCommand=echo connected']
    const words = this.#words([...master, ...tell, '-N', '-T'])
    const child = spawn('sh', ['-c', WHILE_INPUT_IS_OPEN, 'sh', 'ssh', ...words], { stdio: 'pipe', detached: true })
    this.#connection = child
    const said: string[] = []
    child.stdin.on('error', () => {})
    child.stderr.setEncoding('utf8').on('data', (text: string) => said.push(text))
    const connected = new Promise<boolean>((resolve) => {
      child.stdout.once('data', () => resolve(true))
      child.once('close', () => resolve(false))
      child.once('error', () => resolve(false))
    })
    if (!(await connected)) throw failure(this.target, said.join(''))
  }

  get #control(): string[] {
    return ['-o', `ControlPath=${path.join(this.#folder, 'c')}`]
  }

  #words(flags: readonly string[]): string[] {
    // A program that waits for a password would wait forever.
    return ['-o', 'BatchMode=yes', ...this.#settings, ...flags, '--', this.target]
  }

  #ssh(flags: readonly string[], command: string): ChildProcessWithoutNullStreams {
    const words = this.#words(['-o', 'ControlMaster=no', ...this.#control, ...flags])
    return spawn('ssh', [...words, command], { stdio: 'pipe', detached: true })
  }

  protected spawn(words: readonly string[]): ChildProcess {
    return this.#ssh(['-T'], `exec ${words.map(quoted).join(' ')}`)
  }

  override commandLine(script: string, args: readonly string[]): readonly string[] {
    return [
      'ssh',
      ...this.#words(['-o', 'ControlMaster=no', '-T']),
      `exec ${this.words(script, args).map(quoted).join(' ')}`,
    ]
  }

  isDisconnect(code: number): boolean {
    return code === SSH_FAILED
  }

  async reach(port: number): Promise<string> {
    return await this.tunnel((socket) => {
      const child = this.#ssh(['-W', `127.0.0.1:${port}`], '')
      socket.pipe(child.stdin)
      child.stdout.pipe(socket)
      return child
    })
  }

  override hangUp(): void {
    this.#connection?.stdin?.end()
  }

  /** Ends the connection, and everything that still uses it. */
  override async close(): Promise<void> {
    await super.close()
    this.hangUp()
    await rm(this.#folder, { recursive: true, force: true })
  }
}

function settingsOf({ user, keyFile, knownHosts }: SshSettings): string[] {
  return [
    ...(user === null ? [] : ['-l', user]),
    ...(keyFile === null ? [] : ['-i', keyFile]),
    ...(knownHosts === null ? [] : ['-o', `UserKnownHostsFile=${knownHosts}`]),
  ]
}

/** Quotes a word for any shell: in single quotes, with its own single quotes outside of them. */
function quoted(word: string): string {
  return `'${word.replaceAll("'", `'"'"'`)}'`
}

/** What to do about the most common errors of ssh. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/permission denied/i, 'add your key there ("ssh-copy-id HOST"), or start your SSH agent'],
  [/host key verification failed|REMOTE HOST IDENTIFICATION/i, 'connect once by hand and check the key of the host'],
  [/could not resolve/i, 'check the name'],
  [/timed out|no route/i, 'check that the host is up, and the firewall'],
  [/connection refused/i, 'no SSH server answers at that port'],
]

function failure(target: string, words: string): PacelineError {
  const lines = words.split('\n').filter((line) => line.trim() !== '' && !/^Warning: Permanently added/.test(line))
  const said = lines.at(-1)?.trim() ?? 'ssh could not be started; is it installed?'
  const advice = ADVICE.find(([pattern]) => pattern.test(words))?.[1]
  return new PacelineError('SSH_FAILED', `${target}: ${said}${advice === undefined ? '' : `; ${advice}`}`)
}
