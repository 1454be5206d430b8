/** `paceline capture`: runs a program, and writes its operations on the files of one folder into a log. */

import { closeSync, fstatSync, ftruncateSync, openSync, statSync, writeFileSync } from 'node:fs'
import { isatty } from 'node:tty'
import { isCaptured } from '../../../io/mod.ts'
import { inputError, usageError } from '../../../shared/errors.ts'
import { formatCount, plural } from '../../../shared/format.ts'
import { describeReason, orElse } from '../../../shared/io-errors.ts'
import { shellWord } from '../../../shared/width.ts'
import { CAPTURE_HEADER, type CapturedRow } from '../../../work/kinds/replay/captured-rows.ts'
import { REPLAYED_OPS_MAX } from '../../../work/limits.ts'
import type { Options } from '../../arguments/command-table.ts'
import { say } from '../../terminal/say.ts'
import { CapturedFolder } from './folder.ts'
import { Recorder } from './recorder.ts'
import { measureDelay, trace } from './strace.ts'

/** Rows are written this often, so that a killed capture leaves a log, ms. */
const FLUSH_MS = 100
/** A log has the names of files that other users may not be allowed to list. */
const PRIVATE = 0o600
const PASSED_SIGNALS = ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP'] as const
/** A terminal sends these to the program itself. */
const KEY_SIGNALS: readonly string[] = ['SIGINT', 'SIGQUIT']

/** Runs `paceline capture`, and returns the exit code of the program. It says all else on the error output. */
export async function captureProgram({ in: inFolder, out, program }: Options<'capture'>): Promise<number> {
  if (program.length === 0)
    throw usageError('capture needs a program: paceline capture --in FOLDER --out FILE -- PROGRAM')
  const delay = await measureDelay()
  const folder = readFolder(inFolder)

  await checkReplaceable(out)
  using log = new LogFile(out)
  const recorder = new Recorder(folder, delay, (row) => log.add(row))
  using _signals = passSignals(recorder)
  const { exit } = await trace(program, (call) => {
    if (call.name === 'execve' && call.result === 0) log.begin()
    recorder.add(call)
  })
  if (!log.hasBegun) throw usageError(`cannot run the program ${shellWord(program[0] ?? '')}`)

  log.flush()
  for (const line of closingLines(recorder, log, inFolder)) say(line)
  return log.failure === null ? exit : exit || 1
}

function readFolder(folder: string): CapturedFolder {
  try {
    return new CapturedFolder(folder)
  } catch (error) {
    throw inputError('BAD_TARGET', `--in: cannot read the folder ${folder}: ${describeReason(error)}. Create it first`)
  }
}

/** Only an earlier log is replaced. */
async function checkReplaceable(file: string): Promise<void> {
  const size = orElse(() => statSync(file).size, 0)
  if (size > 0 && !(await isCaptured(file)))
    throw usageError(`--out: ${file} exists, and isn't a captured log. Choose another name`)
}

/** The program decides whether a signal ends it, and the capture ends with it. */
function passSignals(recorder: Recorder): Disposable {
  const hasTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor))
  const pass = (signal: NodeJS.Signals): void => {
    if (hasTerminal && KEY_SIGNALS.includes(signal)) return
    const { firstPid } = recorder
    if (firstPid === null) setTimeout(pass, FLUSH_MS, signal).unref()
    else orElse(() => process.kill(firstPid, signal), false)
  }

  const stack = new DisposableStack()
  for (const signal of PASSED_SIGNALS) {
    process.on(signal, pass)
    stack.defer(() => process.off(signal, pass))
  }
  return stack
}

/** Writes whole lines, so that the log can be played whenever it ends. */
class LogFile implements Disposable {
  readonly path: string
  hasBegun = false
  /** The rows that were left out, because a replay takes no more. */
  beyondLimit = 0
  /** Why the rest of the log couldn't be written. The program goes on. */
  failure: string | null = null
  readonly #descriptor: number
  readonly #timer = setInterval(() => this.flush(), FLUSH_MS).unref()
  #rows = 0
  #text = ''

  constructor(path: string) {
    this.path = path
    try {
      this.#descriptor = openSync(path, 'a', PRIVATE)
    } catch (error) {
      throw usageError(`--out: cannot write ${path}: ${describeReason(error)}`)
    }
  }

  /** Replaces an earlier log. Call it once the program runs. */
  begin(): void {
    if (this.hasBegun) return
    this.hasBegun = true
    this.#attempt(() => {
      // A pipe can't be truncated.
      if (fstatSync(this.#descriptor).isFile()) ftruncateSync(this.#descriptor)
      writeFileSync(this.#descriptor, `${CAPTURE_HEADER}\n`)
    })
  }

  add(row: CapturedRow): void {
    if (this.#rows++ < REPLAYED_OPS_MAX) this.#text += `${JSON.stringify(row)}\n`
    else this.beyondLimit++
  }

  flush(): void {
    if (this.#text !== '') this.#attempt(() => writeFileSync(this.#descriptor, this.#text))
    this.#text = ''
  }

  #attempt(write: () => void): void {
    try {
      if (this.failure === null) write()
    } catch (error) {
      this.failure = describeReason(error)
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
    closeSync(this.#descriptor)
  }
}

function closingLines({ count, unseen }: Recorder, log: LogFile, folder: string): string[] {
  const lines = [...unseen].map(
    (what) => `warning: the program used ${what}. strace can't see that I/O, so the log lacks it`,
  )
  if (log.failure !== null) return [...lines, `paceline: cannot write all of ${log.path}: ${log.failure} [BAD_LOG]`]
  if (count === 0)
    return [...lines, `warning: the program used no file in the folder ${folder}, so ${log.path} has no operations`]

  if (log.beyondLimit > 0) {
    const most = formatCount(REPLAYED_OPS_MAX)
    lines.push(`warning: a log has at most ${most} rows, so it lacks the last ${formatCount(log.beyondLimit)}`)
  }
  const next = `paceline replay ${shellWord(log.path)} --target FOLDER`
  return [...lines, `Captured ${plural(count - log.beyondLimit, 'operation')} in ${log.path}. To play them: ${next}`]
}
