/** A temp folder in which one recording types its commands, with the servers and mounts that it needs. */

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { BUCKET_ENVIRONMENT, startBucket } from '../../../bench/calibration/storage/bucket.ts'
import { Service } from '../../../bench/calibration/storage/service.ts'
import type { Behavior } from '../../../bench/calibration/storage/timetable.ts'
import { root } from '../pages.ts'

export class Demo {
  /** Not in /tmp, which may be in memory. */
  readonly folder = mkdtempSync('/var/tmp/demo-')
  readonly #undo: (() => unknown)[] = [() => rmSync(this.folder, { recursive: true })]

  /** Returns what the command prints on stdout. */
  async paceline(...args: string[]): Promise<string> {
    return await this.#outputOf(process.execPath, [path.join(root, 'bin/paceline.js'), ...args])
  }

  /** Types these lines into one shell, beside a link to the examples. Returns what they print on stdout. */
  async shell(...lines: string[]): Promise<string> {
    symlinkSync(path.join(root, 'examples'), path.join(this.folder, 'examples'))
    return await this.#outputOf('sh', ['-c', lines.join('\n')])
  }

  async #outputOf(program: string, args: string[]): Promise<string> {
    const { COLUMNS } = process.env
    const PATH = `${path.join(root, 'bin')}:${process.env.PATH}`
    const child = spawn(program, args, {
      cwd: this.folder,
      env: { PATH, COLUMNS, HOME: this.folder, NO_COLOR: '1', ...BUCKET_ENVIRONMENT },
    })
    const [output, notices] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
    if (output === '') throw new Error(`${args.join(' ')} printed no results: ${notices}`)

    return output.replaceAll(this.folder, '/…')
  }

  save(name: string, contents: string): string {
    writeFileSync(path.join(this.folder, name), contents)
    return name
  }

  /** A folder on the local disk. It has a file, because an empty one looks like a missing mount. */
  disk(): string {
    const folder = path.join(this.folder, 'bench')
    mkdirSync(folder)
    writeFileSync(path.join(folder, 'other-data'), '')
    return folder
  }

  /** Two bindfs mounts of one folder. Each has its own caches and, without `options`, its own locks. */
  mounts(...options: string[]): string[] {
    const disk = this.disk()

    return ['a', 'b'].map((name) => {
      const mountPoint = path.join(this.folder, name)
      mkdirSync(mountPoint)
      execFileSync('bindfs', ['--no-allow-other', ...options, disk, mountPoint])
      this.#undo.push(() => execFileSync('umount', ['-l', mountPoint]))
      return mountPoint
    })
  }

  /** Starts the reference storage with s3://bucket/, and returns its endpoint. */
  async referenceBucket(behavior: Behavior): Promise<string> {
    const { endpoint, close } = await startBucket(new Service(behavior))
    this.#undo.push(close)
    return endpoint
  }

  /** Starts MinIO with s3://bench/, and returns its endpoint. */
  async minio(): Promise<string> {
    mkdirSync(path.join(this.folder, 'minio/bench'), { recursive: true })
    const server = spawn('minio', ['server', 'minio', '--address', '127.0.0.1:0'], {
      cwd: this.folder,
      env: {
        PATH: process.env.PATH,
        HOME: this.folder,
        MINIO_ROOT_USER: BUCKET_ENVIRONMENT.AWS_ACCESS_KEY_ID,
        MINIO_ROOT_PASSWORD: BUCKET_ENVIRONMENT.AWS_SECRET_ACCESS_KEY,
        MINIO_UPDATE: 'off',
        MINIO_BROWSER: 'off',
      },
    })
    await once(server, 'spawn')
    this.#undo.push(() => server.kill('SIGKILL') && once(server, 'exit'))

    for await (const line of createInterface(server.stderr)) {
      const endpoint = /API:.*?(http:\S+)/.exec(line)?.[1]
      if (endpoint !== undefined) return endpoint
    }
    throw new Error('MinIO ended before it listened')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const undo of this.#undo.toReversed()) await undo()
  }
}
