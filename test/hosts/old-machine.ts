/** A machine with a fresh clone, a given Node, the npm of its time, and no libatomic. */

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { makeRepository } from '../e2e/repository.ts'
import { watch } from './ssh-hosts.ts'

export const hasMicromamba = spawnSync('micromamba', ['--version']).status === 0
const ROOT_ID = 0
export const NOBODY_ID = 65534

/** For a mount namespace. `$1`: an empty folder; a command follows. In an overlay, the device 0:0 hides the file below it. */
const WITHOUT_LIBATOMIC = `
libraries=$(dirname "$(realpath "$(gcc -print-file-name=libatomic.so.1)")")
mount -t tmpfs none "$1" && mknod "$1/libatomic.so.1" c 0 0 && mount -t overlay none -o "lowerdir=$1:$libraries" "$libraries" || exit
shift
exec "$@"
`

export interface Machine {
  readonly userId: number
  /** It has the Node in `node`, and the clone in `home/clone`. */
  readonly folder: string
  /** The words that run a line of the shell in the clone. */
  wordsFor(line: string): string[]
}

export async function machineWith(version: string, userId = ROOT_ID): Promise<Machine> {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-old-node-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  chmodSync(folder, 0o755)
  mkdirSync(`${folder}/empty`)
  execFileSync('micromamba', ['create', '-qy', '-p', `${folder}/node`, '-c', 'conda-forge', `nodejs=${version}`])
  const clone = await makeRepository(`${folder}/home`, 'clone')
  execFileSync('chown', ['-R', String(userId), `${folder}/home`])

  const hiding = ['unshare', '--mount', 'sh', '-c', WITHOUT_LIBATOMIC, 'sh', `${folder}/empty`]
  const login = ['setpriv', `--reuid=${userId}`, `--regid=${userId}`, '--clear-groups']
  const ofTestRunner = Object.keys(process.env).filter((name) =>
    /^(npm_(?!config_registry)|NODE_(COMPILE|PATH|ENV))/.test(name),
  )
  // Root keeps its home, whose cache saves the downloads.
  const home = userId === ROOT_ID ? homedir() : `${folder}/home`
  const variables = [
    ...ofTestRunner.map((name) => `--unset=${name}`),
    `HOME=${home}`,
    `PATH=${clone}/bin:${folder}/node/bin:/usr/bin:/bin`,
  ]
  return {
    userId,
    folder,
    wordsFor: (line) => [...hiding, ...login, 'env', `--chdir=${clone}`, ...variables, 'sh', '-c', line],
  }
}

/** Returns what the line has printed. It must succeed. */
export async function type(machine: Machine, line: string): Promise<string> {
  const [program = '', ...args] = machine.wordsFor(line)
  const { code, text } = await watch(spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })).ended
  expect(code, `${line}\n${text}`).toBe(0)
  return text
}
