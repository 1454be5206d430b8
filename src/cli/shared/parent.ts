/**
 * A process that started this one and holds its standard input. On one machine, the end of that input is the end of the parent.
 * Across a network it may only be a broken connection, so a remote parent has to say `STOP`.
 */

import { createInterface } from 'node:readline'
import { jsonIn } from './json-in.ts'

/** The sign of life of a remote parent. Its first line. */
export const HERE = 'here'
export const HERE_EVERY_MS = 10_000
export const STOP = 'stop'
/** Before a path in JSON: a folder that only this run uses. */
export const OWNS = 'owns '
/** A peer without a plan waits this long for a silent parent: as long as ssh needs to notice a dead connection, and some more. */
export const SILENT_MAX_MS = 45_000

export interface Parent {
  /** Resolves to the reason when this process should leave. */
  readonly ended: Promise<string>
  /** Resolves only for `STOP`. */
  readonly stopped: Promise<unknown>
  /** The folders that it has named so far. */
  readonly ownFolders: readonly string[]
}

const never = new Promise<never>(() => {})

export const NO_PARENT: Parent = { ended: never, stopped: never, ownFolders: [] }

/** `hasPlan`: while it is true, no silence ends this process. */
export function listenToParent(hasPlan: () => boolean, input: NodeJS.ReadableStream = process.stdin): Parent {
  const gone = Promise.withResolvers<string>()
  const stopped = Promise.withResolvers<string>()
  const ownFolders: string[] = []

  /** Only set for a remote parent. */
  let silence: NodeJS.Timeout | undefined
  const awaitSign = (): void => {
    clearTimeout(silence)
    const onSilence = () => (hasPlan() ? awaitSign() : gone.resolve('the host that started it is silent'))
    silence = setTimeout(onSilence, SILENT_MAX_MS)
  }

  const onLine = (line: string): void => {
    if (line === HERE) awaitSign()
    if (line === STOP) stopped.resolve('the command that started it has stopped it')
    const folder = line.startsWith(OWNS) ? jsonIn(line.slice(OWNS.length)) : null
    if (typeof folder === 'string') ownFolders.push(folder)
  }
  const onEnd = (): void => {
    if (silence === undefined) gone.resolve('standard input ended')
  }
  createInterface({ input, terminal: false }).on('line', onLine).on('close', onEnd).on('error', onEnd)

  return { ended: Promise.race([gone.promise, stopped.promise]), stopped: stopped.promise, ownFolders }
}
