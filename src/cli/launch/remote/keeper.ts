/**
 * Some local programs don't end when their input closes, such as a master of ssh or `kubectl port-forward`. One shell ends them all if
 * this process is killed. A shell for each would multiply the processes that a run needs.
 */

import { type ChildProcess, spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import { orElse } from '../../../shared/io-errors.ts'

/**
 * Each line of input has a number, and then with tabs between them: a process group, the seconds that it may stay, and its folders.
 * A later line replaces the one with its number. Once the input has ended, a group stays until its time is over or its first folder is gone.
 */
const KEEP = `
last=0
while read -r number fields; do
  eval "paceline_$number=\\$fields"
  [ $number -le $last ] || last=$number
done
set -f
IFS='\t' waited=0 has_some=yes
while [ -n "$has_some" ]; do
  number=0 has_some=
  while [ $number -lt $last ]; do
    number=$((number + 1))
    eval "set -- \\$paceline_$number"
    [ $# -gt 0 ] || continue
    if [ $waited -lt $2 ] && [ -d "$3" ] && kill -0 $1; then has_some=yes; continue; fi
    kill -s HUP -- -$1
    shift 2
    rm -rf "$@"
    unset paceline_$number
  done
  [ -z "$has_some" ] || sleep 1
  waited=$((waited + 1))
done
`

let keeper: ChildProcess | null = null
let keptCount = 0
let lastNumber = 0

/**
 * Makes sure that a local child process ends even if this process is killed: it registers the child with a watchdog shell. The child must
 * have been started with `detached`, so that it leads a process group.
 */
export class KeptProgram {
  readonly #pid: number
  readonly #folders: readonly string[]
  readonly #number: number
  #hasEnded = false

  /** `folders` are removed when it ends. */
  constructor(pid: number, folders: readonly string[] = []) {
    this.#pid = pid
    this.#folders = folders
    keeper ??= startKeeper()
    keptCount += 1
    lastNumber += 1
    this.#number = lastNumber
    this.outlive(0)
  }

  /** If this process is killed, the program stays for this long, or until its first folder is removed. */
  outlive(seconds: number): void {
    if (!this.#hasEnded) this.#tell([this.#pid, seconds, ...this.#folders].join('\t'))
  }

  /**
   * Ends the program's process group, and removes its folders. Also call it when the program has ended by itself: its children may be left,
   * and its process ID will be used again.
   */
  end(): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    orElse(() => process.kill(-this.#pid, 'SIGHUP'), false)
    // A master of ssh removes its socket as it ends. If Node misses a file that it has just listed, it leaves the rest without a word.
    for (const folder of [...this.#folders, ...this.#folders]) rmSync(folder, { recursive: true, force: true })

    this.#tell('')
    keptCount -= 1
    if (keptCount > 0) return
    keeper?.stdin?.end()
    keeper = null
    lastNumber = 0
  }

  #tell(fields: string): void {
    keeper?.stdin?.write(`${this.#number} ${fields}\n`)
  }
}

function startKeeper(): ChildProcess {
  // In its own session, it survives a signal to the command's process group.
  const child = spawn('sh', ['-c', KEEP], { stdio: ['pipe', 'ignore', 'ignore'], detached: true })
  child.on('error', () => {})
  child.stdin?.on('error', () => {})
  child.unref()
  return child
}
