/** Standard output and error may be closed, slow or full while a command runs. The command continues in any case. */

import { exitAfterSignal } from '../../criteria/mod.ts'
import { untilAborted } from '../../shared/system/at-most.ts'

/**
 * Catches write errors on standard output and standard error until the process ends. The returned function takes the command's exit code
 * and resolves, once all output has been read, to the code to exit with. Lost standard output is reported and makes a success a failure,
 * except when the reader closed the pipe (EPIPE): `head`, for example, has seen enough. `quit` ends the wait for a slow reader.
 */
export function watchStandardStreams(): (exit: number, quit: AbortSignal) => Promise<number> {
  let lost: Error | null = null
  process.stdout.on('error', (error) => {
    if (!('code' in error && error.code === 'EPIPE')) lost ??= error
  })
  // An error on stderr has nowhere to be reported.
  process.stderr.on('error', () => {})
  return async (exit, quit) => {
    const isCutShort = (await untilAborted(quit, allRead())) === 'late' && unreadStreams().length > 0
    if (isCutShort) return exitAfterSignal(exit)
    if (lost === null) return exit
    process.stderr.write(
      `paceline: standard output could not be written (${lost.message}): free space, or send it elsewhere\n`,
    )
    return exit === 0 ? 1 : exit
  }
}

/** `process.exit` discards what a pipe hasn't taken yet, and a slow reader can take any time. */
async function allRead(): Promise<void> {
  await Promise.all(unreadStreams().map((stream) => new Promise<void>((resolve) => stream.write('', () => resolve()))))
  // The 'error' event of a failed write comes after its callback.
  await new Promise((resolve) => setImmediate(resolve))
}

function unreadStreams(): (typeof process.stdout | typeof process.stderr)[] {
  // Deno writes synchronously, and after a failed write it would never call back.
  const streams = process.versions.deno === undefined ? [process.stdout, process.stderr] : []
  return streams.filter((stream) => stream.writableLength > 0)
}
