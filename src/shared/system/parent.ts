/**
 * A process that started this one and holds its standard input. On one machine, the end of that input is the end of the parent.
 * Across a network it may only be a broken connection, so a remote parent has to say `STOP`.
 */

import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { jsonIn } from '../json-in.ts'

/** The sign of life of a remote parent. Its first line. */
export const HERE = 'here'
export const HERE_EVERY_MS = 10_000
export const STOP = 'stop'
/** Before a path in JSON: a folder that only this run uses. */
export const OWNS = 'owns '
/** A peer without a plan waits this long for a silent parent: as long as ssh needs to notice a dead connection, and some more. */
export const SILENT_MAX_MS = 45_000
/** The watcher of a remote parent sends it after that parent's death, because it can't write to this process's input. */
export const KILLED_SIGNAL = 'SIGUSR2'
/** `paceline abort` sends that signal too if it has no key. It first writes its reason to this file in the peer's working folder. */
export const REASON_FILE = 'abort.txt'

export interface Parent {
  /** Fires when the plan should be aborted. Its reason is the text that `paceline abort` gave, or null if the parent was killed. */
  readonly killed: AbortSignal
  /** Fires when this process should leave. Its reason says why. */
  readonly ended: AbortSignal
  /** Fires only for `STOP`. */
  readonly stopped: AbortSignal
  /** The folders that it has named so far. */
  readonly ownFolders: readonly string[]
}

export interface OwnPlan {
  hasPlan(): boolean
  /** How long the agents may need to agree on an abort, ms. After `KILLED_SIGNAL`, this process leaves by then in any case. */
  abortMs(): number
}

const never = new AbortController().signal

export const NO_PARENT: Parent = { killed: never, ended: never, stopped: never, ownFolders: [] }

/**
 * Reads the lines that the parent process writes to `input`, and returns signals that say when to abort the plan or to leave. While
 * `hasPlan` is true, no silence of the parent ends this process.
 */
export function listenToParent({ hasPlan, abortMs }: OwnPlan, input: NodeJS.ReadableStream = process.stdin): Parent {
  const gone = new AbortController()
  const stopped = new AbortController()
  const killed = new AbortController()
  const ownFolders: string[] = []

  const onKilled = (): void => {
    const reason = reasonOfSignal()
    killed.abort(reason)
    setTimeout(() => gone.abort(reason ?? 'the command that started the run was killed'), hasPlan() ? abortMs() : 0)
  }

  /** Only set for a remote parent. */
  let silence: NodeJS.Timeout | undefined
  const awaitSign = (): void => {
    clearTimeout(silence)
    const onSilence = () => (hasPlan() ? awaitSign() : gone.abort('the host that started it is silent'))
    silence = setTimeout(onSilence, SILENT_MAX_MS)
  }

  const onLine = (line: string): void => {
    if (line === HERE && silence === undefined) process.on(KILLED_SIGNAL, onKilled)
    if (line === HERE) awaitSign()
    if (line === STOP) stopped.abort('the command that started it has stopped it')
    const folder = line.startsWith(OWNS) ? jsonIn(line.slice(OWNS.length)) : null
    if (typeof folder === 'string') ownFolders.push(folder)
  }
  const onEnd = (): void => {
    if (silence === undefined) gone.abort('standard input ended')
  }
  createInterface({ input, terminal: false }).on('line', onLine).on('close', onEnd).on('error', onEnd)

  const ended = AbortSignal.any([gone.signal, stopped.signal])
  return { killed: killed.signal, ended, stopped: stopped.signal, ownFolders }
}

function reasonOfSignal(): string | null {
  try {
    return readFileSync(REASON_FILE, 'utf8') || 'aborted by hand'
  } catch {
    return null
  }
}
