/** Removes a folder in another process, because not even SIGKILL ends one that writes to a frozen file system. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'

const TRIES = 5

/** Deletes a folder with all that is in it, in several tries. The pauses between them grow by `retryMs`. */
export async function removeApart(folder: string, retryMs = 100): Promise<void> {
  let said: string | null
  try {
    said = await runRemover(folder)
  } catch {
    // The runtime's permissions may forbid other programs.
    return await rm(folder, { recursive: true, force: true, maxRetries: TRIES })
  }

  for (let tries = 1; said !== null && tries < TRIES; tries++) {
    await sleep(tries * retryMs)
    said = await runRemover(folder)
  }
  if (said !== null) throw new Error(said)
}

/** Null if it has worked; otherwise its first complaint. Throws if it can't be started. */
async function runRemover(folder: string): Promise<string | null> {
  // It needs no terminal, and goes on after Ctrl-C.
  const child = spawn('rm', ['-rf', '--', folder], { stdio: ['ignore', 'ignore', 'pipe'], detached: true })
  let said = ''
  child.stderr.on('data', (chunk: Buffer) => {
    if (!said.includes('\n')) said += chunk.toString('utf8')
  })

  const [code] = await once(child, 'close')
  return code === 0 ? null : said.split('\n')[0] || 'rm has failed'
}
