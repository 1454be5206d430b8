/** Linux's NFS server and three clients in a guest, started by nfs.sh. The clients' mounts are /mnt/1 to /mnt/3. */

import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import type { RunSummary } from '../../src/cli/model/mod.ts'
import { Program } from '../e2e/cluster.ts'
import { whyNoNamespaces } from '../hosts/netns.ts'

/** Why the lab can't run here, or null. */
export const noNfsLab: string | null = process.arch === 'x64' ? whyNoNamespaces() : 'User-mode Linux needs x64'

const here = import.meta.dirname ?? path.resolve('test/clusters')

interface Bundling {
  freshBundle(): string | undefined
  makeBundle(): Promise<void>
}

export interface Ran {
  readonly code: number | null
  readonly output: string
  readonly summary: RunSummary
}

export class NfsLab {
  /** The guest sees it too, and its commands start there. */
  readonly folder: string = mkdtempSync('/tmp/pl-nfs-')
  /** It also works in the guest, so the commands of a plan can call it. */
  readonly script: string = path.join(here, 'nfs.sh')
  /** Linux allows no shorter grace period than 10 s. */
  readonly #env = { ...process.env, LAB: `pl${randomBytes(2).toString('hex')}`, GRACE: '10' }

  #main = ''

  /** Paceline runs from its bundle: system calls are slow in the guest, and bin/paceline.js looks at every source file. */
  async up(): Promise<void> {
    const { freshBundle, makeBundle }: Bundling = await import(path.join(here, '../../scripts/bundle.js'))
    await makeBundle()
    this.#main = freshBundle() ?? path.join(here, '../../bin/paceline.js')
    await this.do('up')
  }

  /** Runs a command of nfs.sh, such as `mount`, and returns what it prints. */
  async do(...args: readonly string[]): Promise<string> {
    return (await promisify(execFile)(this.script, [...args], { cwd: this.folder, env: this.#env })).stdout.trim()
  }

  async down(): Promise<void> {
    await this.do('down')
    rmSync(this.folder, { recursive: true, force: true })
  }

  /** Starts Paceline in the guest. SIGINT is passed on to it. */
  start(...args: readonly string[]): Program {
    const words = [this.script, 'run', process.execPath, this.#main, ...args]
    return new Program(words, { cwd: this.folder, env: this.#env })
  }

  /** Runs a command of Paceline that makes a result folder. */
  async run(...args: readonly string[]): Promise<Ran> {
    const out = mkdtempSync(path.join(this.folder, 'results-'))
    const program = this.start(...args, '--out', out)
    const { code } = await program.ended
    const output = program.stdout + program.stderr
    const [made] = readdirSync(out)
    if (made === undefined) throw new Error(`Paceline made no result folder: ${output}`)
    return { code, output, summary: JSON.parse(readFileSync(path.join(out, made, 'summary.json'), 'utf8')) }
  }

  /** With one agent, because the guest has one CPU. */
  runPlan(plan: string): Promise<Ran> {
    writeFileSync(path.join(this.folder, 'plan.yaml'), plan)
    return this.run('run', 'plan.yaml', '--agents', '1')
  }
}
