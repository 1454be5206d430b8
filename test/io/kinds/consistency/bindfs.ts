/** Mounts of one folder that keep their locks to themselves, like the clients of a file system without a lock service. */

import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { orElse } from '../../../../src/shared/io-errors.ts'
import { onCleanup } from '../../helpers.ts'

export const hasBindfs = process.getuid?.() === 0 && existsSync('/dev/fuse') && !spawnSync('bindfs', ['-V']).error

/** Until the test ends. Returns the ID of the process that serves the mount. */
export async function bindfs(folder: string, mountPoint: string): Promise<number> {
  mkdirSync(mountPoint)
  const child = spawn('bindfs', ['-f', '--no-allow-other', folder, mountPoint], { stdio: 'ignore' })
  onCleanup(() => {
    child.kill('SIGKILL')
    spawnSync('umount', ['-l', mountPoint])
  })
  while (!readFileSync('/proc/self/mountinfo', 'utf8').includes(` ${mountPoint} `)) {
    if (child.exitCode !== null) throw new Error(`bindfs could not mount ${mountPoint}`)
    await sleep(10)
  }
  return child.pid ?? Number.NaN
}

/** Resolves when all threads of the server stand still. Until then, they may still answer. */
export async function freeze(server: number): Promise<void> {
  process.kill(server, 'SIGSTOP')
  const isStopped = (thread: string): boolean =>
    orElse(() => readFileSync(`/proc/${server}/task/${thread}/stat`, 'utf8').includes(') T '), false)
  while (!readdirSync(`/proc/${server}/task`).every(isStopped)) await sleep(10)
}
