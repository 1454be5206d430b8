/** Runs the probe beside a story, and collects its readings. */

import { spawn } from 'node:child_process'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import type { Program } from '../../e2e/cluster.ts'
import type { Reading } from './probe.ts'

export class Probe implements Disposable {
  readonly #child = spawn(process.execPath, [fileURLToPath(new URL('probe.ts', import.meta.url))], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  readonly #printed = text(this.#child.stdout)

  watch(name: string, program: Pick<Program, 'process'>): void {
    this.#child.stdin.write(`${name} ${program.process.pid}\n`)
  }

  /** Ends the probe, and returns its readings. */
  async finish(): Promise<Reading[]> {
    if (this.#child.exitCode !== null) throw new Error(`The probe has ended early, with ${this.#child.exitCode}`)
    this.#child.stdin.end()
    const lines = (await this.#printed).trim().split('\n')
    return lines.map((line) => JSON.parse(line))
  }

  [Symbol.dispose](): void {
    this.#child.kill()
  }
}
