/**
 * One running helper (`paceline on-host`), as the command sees it. The command writes one request as a line of JSON. The helper replies with
 * any number of files, each a line of JSON followed by its bytes, and then with one line that has the answer or an error.
 */

import { jsonIn } from '../../../../shared/json-in.ts'
import { atMost } from '../../../../shared/system/at-most.ts'
import { ownVersion } from '../../../../shared/system/version.ts'
import { HOMES } from '../home.ts'
import { BROKEN_OFF, type Host, printedBy, type Script, type ScriptEnd, watchScript, whyFailed } from '../host.ts'
import { type FileHeader, IDLE_MS, type Reply, type Request, replySchema } from './requests.ts'

/** How long a helper gets to end after its input has. */
const END_MS = 2000

/** Begins the line that `START_HELPER` prints instead of a reply if the host lacks the program. */
const MISSING = 'missing '

/**
 * `$1`: this release. Runs its program as the helper. Hosts with different CPUs may share a home, so it tries each build, the newest first.
 * The exit codes 2, 126 and 127 mean that a build can't be the helper here. If none can, it prints the folder that has runs. Without such
 * a folder, the home may not be mounted.
 */
export const START_HELPER = `
${HOMES}
release=$1 with_runs=
start_in() {
  is_own "$1" || return
  [ ! -d "$1/runs" ] || with_runs=\${with_runs:-$1}
  for build in $(cd "$1" && ls -dt "$release"-* 2> /dev/null); do
    PACELINE_HOME=$(cd "$1" && pwd -P) "$1/$build/paceline" on-host
    code=$?
    case $code in 2 | 126 | 127) ;; *) exit $code;; esac
  done
}
each_home start_in
[ -n "$with_runs" ] || { echo 'it has no folder of Paceline' >&2; exit 1; }
echo "${MISSING}$with_runs"
`

export interface AskOptions {
  /** The longest wait for the answer, without the time for a copy of the program. Default: no limit. */
  readonly limitMs?: number | undefined
  /** Gets each file of a `fetch`, and must read its content to the end. */
  readonly onFile?: (header: FileHeader, content: AsyncIterable<Buffer>) => Promise<void>
}

/** No answer, or only a part of it, has arrived. What was asked for may have been done. */
export class NoAnswer extends Error {}

/** The helper has ended before the first line of its reply. */
export class Unheard extends NoAnswer {}

/** The host lacks the program of this release: another release has started the run, or somebody has removed the program. */
export class NoProgram extends NoAnswer {
  readonly home: string

  constructor(home: string) {
    super(`the program in ${home} doesn't run`)
    this.home = home
  }
}

/** Takes one request at a time. After a reply, it puts itself into `host.idle`, where the next request finds it. */
export class HelperConnection {
  readonly #host: Host
  readonly #script: Script
  readonly #ended: Promise<ScriptEnd>
  readonly #output: AsyncGenerator<Buffer>
  #unread: Buffer = Buffer.alloc(0)
  /** The time of the last reply, by the wall clock, which also counts this machine's sleep. */
  #answeredAt = 0

  /** Starts a helper. */
  constructor(host: Host) {
    this.#host = host
    this.#script = host.start(START_HELPER, [ownVersion()])
    this.#ended = watchScript(this.#script)
    this.#output = printedBy(this.#script)
    void this.#ended.then(() => this.#leaveIdle())
  }

  /** Whether it can take another request. A helper ends after `IDLE_MS` without one, and a broken network would hide that end. */
  get isFresh(): boolean {
    return Date.now() - this.#answeredAt < IDLE_MS / 2
  }

  /** Returns the unchecked answer. Throws `NoAnswer`, or an error with the helper's own message. */
  async ask(request: Request, { limitMs, onFile }: AskOptions): Promise<unknown> {
    this.#leaveIdle()
    this.#script.stdin?.write(`${JSON.stringify(request)}\n`)

    const replied = this.#readReply(onFile)
    replied.catch(() => this.end())
    const reply = await (limitMs === undefined ? replied : atMost(limitMs, replied))
    if (reply === 'late') {
      void this.end()
      throw new NoAnswer('no answer in time')
    }

    this.#answeredAt = Date.now()
    void this.#host.idle?.end()
    this.#host.idle = this
    if (reply.type === 'error') throw new Error(reply.message)
    return reply.answer
  }

  /** Closes the helper's input, which ends it. If the network has failed, it ends the local ssh, srun or kubectl. */
  async end(): Promise<void> {
    this.#leaveIdle()
    this.#script.stdin?.end()
    if ((await atMost(END_MS, this.#ended)) === 'late') this.#script.kill()
  }

  #leaveIdle(): void {
    if (this.#host.idle === this) this.#host.idle = null
  }

  /** Reads one reply: passes its files to `onFile`, and returns its last line. */
  async #readReply(onFile: AskOptions['onFile']): Promise<Exclude<Reply, { type: 'file' }>> {
    const first = await this.#readLine().catch((error: Error) => {
      throw new Unheard(error.message)
    })
    if (first.startsWith(MISSING)) throw new NoProgram(first.slice(MISSING.length))

    for (let line = first; ; line = await this.#readLine()) {
      const reply = replySchema.safeParse(jsonIn(line)).data
      if (reply === undefined) throw new NoAnswer('its answer is damaged')
      if (reply.type !== 'file') return reply
      await onFile?.(reply, this.#readContent(reply.bytes))
    }
  }

  async #readLine(): Promise<string> {
    while (!this.#unread.includes('\n')) await this.#readMore()
    const line = this.#take(this.#unread.indexOf('\n') + 1)
    return line.toString('utf8').slice(0, -1)
  }

  async *#readContent(bytes: number): AsyncGenerator<Buffer> {
    for (let left = bytes; left > 0;) {
      if (this.#unread.length === 0) await this.#readMore()
      const piece = this.#take(left)
      left -= piece.length
      yield piece
    }
  }

  #take(bytes: number): Buffer {
    const taken = this.#unread.subarray(0, bytes)
    this.#unread = this.#unread.subarray(bytes)
    return taken
  }

  async #readMore(): Promise<void> {
    const { done, value } = await this.#output.next().catch(() => ({ done: true, value: null }) as const)
    if (done) {
      const end = await this.#ended
      // Without a failure, standard error only has what a login shell has printed.
      throw new NoAnswer(end.code === 0 ? BROKEN_OFF : whyFailed(end))
    }
    this.#unread = this.#unread.length === 0 ? value : Buffer.concat([this.#unread, value])
  }
}
