/** Healthy file systems that report too little free space. Mounting them needs root. */

import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'

export const ODD_VOLUMES = ['late free space', 'invented size'] as const
export type OddVolume = (typeof ODD_VOLUMES)[number]

const MIB = 2 ** 20

export interface Volume extends Disposable {
  readonly folder: string
  /** The reserve that the plan must have. */
  readonly keepFree: string
  /** Call it just before the run. From then on, the reported free space is below the plan's reserve. */
  understate(): void
}

/** Mounts a new volume. Disposing of it unmounts and deletes it. */
export function mountVolume(kind: OddVolume): Volume {
  const top = mkdtempSync(path.join(tmpdir(), 'paceline-volume-'))
  const folder = path.join(top, 'mount')
  mkdirSync(folder)
  const dispose = (): void => {
    execFileSync('umount', ['--lazy', folder])
    rmSync(top, { recursive: true })
  }

  if (kind === 'invented size') {
    // Paceline knows a mounted bucket by the name of its program. A disk of this size couldn't keep the reserve.
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=512m', 's3fs', folder])
    return { folder, keepFree: '1GiB', understate() {}, [Symbol.dispose]: dispose }
  }

  const image = path.join(top, 'image')
  writeFileSync(image, '')
  truncateSync(image, 1024 * MIB)
  execFileSync('mkfs.btrfs', ['-q', image], { stdio: 'ignore' })
  execFileSync('mount', ['-o', 'loop,commit=300', image, folder])
  return { folder, keepFree: '64MiB', understate: () => fillAndDelete(folder), [Symbol.dispose]: dispose }
}

/** btrfs only reports the space of a deleted file after its next commit. */
function fillAndDelete(folder: string): void {
  const freeBytes = (): number => statfsSync(folder).bavail * statfsSync(folder).bsize
  const file = path.join(folder, 'deleted')
  execFileSync('fallocate', ['-l', `${freeBytes() - 48 * MIB}`, file])
  execFileSync('sync', ['-f', folder])
  rmSync(file)
  if (freeBytes() > 64 * MIB) throw new Error('btrfs has reported the deleted space at once')
}
