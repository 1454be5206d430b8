/** A real storage, started by nfs.sh, smb.sh or storage.sh, and Paceline beside it. File systems are mounted as /mnt/1 and /mnt/2. */

import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import type { RunSummary } from '../../src/criteria/mod.ts'
import { Program } from '../e2e/cluster.ts'
import { whyNoNamespaces } from '../hosts/netns.ts'

/** Why the guest of NFS and SMB can't run here, or null. */
export const noGuest: string | null = process.arch === 'x64' ? whyNoNamespaces() : 'User-mode Linux needs x64'

const here = import.meta.dirname ?? path.resolve('test/clusters')

interface Bundling {
  freshBundle(): string | undefined
  makeBundle(): Promise<void>
}

export interface Ran {
  readonly code: number | null
  readonly output: string
  /** The result folder. */
  readonly dir: string
  readonly summary: RunSummary
}

/** The result of each check with this name, with the code of its cause, or with the known limit that it names. */
export function answersOf({ summary }: Ran, name: string): string[] {
  return summary.checks
    .filter((check) => check.name === name)
    .map(({ result, causes }) => `${result} ${causes.map(({ code, values }) => values.knownLimit ?? code)}`)
}

export class StorageLab {
  /** The lab sees it too, and its commands start there. */
  readonly folder: string = mkdtempSync('/tmp/pl-storage-')
  /** It also works inside the lab, so the commands of a plan can call it. */
  readonly script: string
  readonly #firstArgs: readonly string[]
  /** Linux's NFS allows no shorter grace period than 10 s. */
  readonly #env = { ...process.env, LAB: `pl${randomBytes(2).toString('hex')}`, GRACE: '10' }

  #main = ''

  /** `firstArgs` come before each command of the script: storage.sh needs the name of a storage. */
  constructor(script: 'nfs.sh' | 'smb.sh' | 'storage.sh', ...firstArgs: readonly string[]) {
    this.script = path.join(here, script)
    this.#firstArgs = firstArgs
  }

  /** Paceline runs from its bundle: system calls are slow in a guest, and bin/paceline.js looks at every source file. */
  async up(): Promise<void> {
    const { freshBundle, makeBundle }: Bundling = await import(path.join(here, '../../scripts/bundle.js'))
    await makeBundle()
    this.#main = freshBundle() ?? path.join(here, '../../bin/paceline.js')
    await this.do('up')
  }

  /** Runs a command of the script, such as `mount`, and returns what it prints. */
  async do(...args: readonly string[]): Promise<string> {
    const options = { cwd: this.folder, env: this.#env }
    const { stdout } = await promisify(execFile)(this.script, [...this.#firstArgs, ...args], options)
    return stdout.trim()
  }

  async down(): Promise<void> {
    await this.do('down')
    rmSync(this.folder, { recursive: true, force: true })
  }

  /** Starts Paceline in the lab. */
  start(...args: readonly string[]): Program {
    const words = [this.script, ...this.#firstArgs, 'run', process.execPath, this.#main, ...args]
    return new Program(words, { cwd: this.folder, env: this.#env })
  }

  /** Starts the judge of test/fio-judge in the lab. */
  startJudge(...args: readonly string[]): Program {
    const judge = [
      `PACELINE_TEST_MAIN=${this.#main}`,
      process.execPath,
      path.join(here, '../fio-judge/main.ts'),
      ...args,
    ]
    return new Program([this.script, ...this.#firstArgs, 'run', 'env', ...judge], { cwd: this.folder, env: this.#env })
  }

  /** Runs a command of Paceline that makes a result folder. */
  async run(...args: readonly string[]): Promise<Ran> {
    const out = mkdtempSync(path.join(this.folder, 'results-'))
    const program = this.start(...args, '--out', out)
    const { code } = await program.ended
    const output = program.stdout + program.stderr
    const [made] = readdirSync(out)
    if (made === undefined) throw new Error(`Paceline made no result folder: ${output}`)
    const dir = path.join(out, made)
    return { code, output, dir, summary: JSON.parse(readFileSync(path.join(dir, 'summary.json'), 'utf8')) }
  }

  /** By default with one agent, because a guest has one CPU. */
  runPlan(plan: string, agents = 1): Promise<Ran> {
    writeFileSync(path.join(this.folder, 'plan.yaml'), plan)
    return this.run('run', 'plan.yaml', '--agents', String(agents))
  }
}
