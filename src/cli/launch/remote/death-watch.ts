/** A process beside the command that stops the peers if the command is killed. The peers can't tell that from a broken connection. */

import { type ChildProcess, spawn } from 'node:child_process'
import { KILLED_SIGNAL } from '../../../shared/system/parent.ts'
import { quoted } from '../ssh/route.ts'
import { escapedLine } from './host.ts'
import { WORKS_IN } from './list-runs.ts'
import type { PeerFolder } from './peer-folder.ts'

/** With its defaults, sshd drops logins if ten others are under way. */
const LOGINS_AT_ONCE = 8

/**
 * Reads one command line for each peer, and runs them all when its input ends. A line is tried three times, but a refused login
 * only once. Each lane takes every eighth line, so a dead host holds up few others.
 */
const WATCH = `
count=0
while IFS= read -r line; do eval "paceline_$count=\\$line"; count=$((count + 1)); done
tell() {
  for pause in 0 1 3; do
    sleep $pause
    said=$(eval "$(printf %b "$1")" 2>&1) && return
    case $said in *'Permission denied'* | *'uthentication fail'* | *'verification failed'* | *Unauthorized* | *'getting credentials'*) return;; esac
  done
}
lane=0
while [ $lane -lt ${LOGINS_AT_ONCE} ]; do
  at=$lane
  while [ $at -lt $count ]; do eval "tell \\"\\$paceline_$at\\""; at=$((at + ${LOGINS_AT_ONCE})); done &
  lane=$((lane + 1))
done
wait
`

/** `$1`: folder of a peer. Tells that peer that its command was killed. No command is left that could talk to a helper. */
const TELL_OF_KILL = `
${WORKS_IN}
[ -d "\${1%/*}" ] || exit 3
[ -e "$1/pid" ] || exit 0
{ read -r pid && read -r node; } < "$1/pid" && [ "$node" = "$(uname -n)" ] || exit 4
! works_in "$1" || kill -s ${KILLED_SIGNAL.replace('SIG', '')} "$pid"
`

/** Starts a detached shell process that stops the peers on their hosts if this command dies before it calls `dismiss`. */
export class DeathWatch {
  readonly #watcher: ChildProcess

  /** A peer that is started again has the same host and folder, so the list never changes. */
  constructor(peers: readonly PeerFolder[]) {
    // In its own session, it survives a signal to the command's process group.
    this.#watcher = spawn('sh', ['-c', WATCH], { stdio: ['pipe', 'ignore', 'ignore'], detached: true })
    this.#watcher.on('error', () => {})
    this.#watcher.stdin?.on('error', () => {})

    for (const { host, folder } of peers) {
      const words = host.commandLine(TELL_OF_KILL, [folder])
      if (words !== null) this.#watcher.stdin?.write(`${escapedLine(words.map(quoted).join(' '))}\n`)
    }
  }

  /** From now on, the end of the command means nothing to the peers. */
  dismiss(): void {
    this.#watcher.kill('SIGKILL')
  }
}
