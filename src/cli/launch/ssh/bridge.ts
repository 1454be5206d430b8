/** Scripts that reach a port of a host whose sshd forbids forwarding. */

import { HOMES } from '../remote/home.ts'
import { IS_LISTENING } from '../remote/survey.ts'

/**
 * `$1`: port. Succeeds once a program listens there, and fails after about 20 s. That costs much less than a new ssh for each look. It
 * prints, so that it ends with its session.
 */
export const UNTIL_LISTENING = `
${IS_LISTENING}
looks=0
until is_listening "$1"; do
  looks=$((looks + 1))
  [ $looks -lt 65 ] && echo || exit 1
  if [ $looks -lt 30 ]; then sleep 0.1; else sleep 0.5; fi
done
`

const COPY_BOTH_WAYS = `
const socket = require("node:net").connect({ host: "127.0.0.1", port: Number(process.argv[1]), noDelay: true })
process.stdin.pipe(socket).pipe(process.stdout)
socket.on("close", () => process.stdin.destroy())
`

/**
 * `$1`: port. Connects standard input and output to it. Hosts may have no netcat, but an agent has unpacked Node (see scripts/launcher).
 * Any version will do that runs here: hosts with different CPUs may share a home.
 */
export const BRIDGE = `
${HOMES}
port=$1 libraries=$LD_LIBRARY_PATH
bridge() {
  is_own "$1" || return
  for start in "$1"/*/start.cjs; do
    unpacked=\${start%/*}
    export LD_LIBRARY_PATH="$unpacked/missing\${libraries:+:$libraries}"
    "$unpacked/paceline" --version > /dev/null 2>&1 && exec "$unpacked/paceline" -e '${COPY_BOTH_WAYS}' "$port"
  done
}
each_home bridge
exit 1
`
