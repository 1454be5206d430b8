/** `paceline keygen`: the key of a private mesh, in the format that libp2p and IPFS use (swarm.key). */

import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { inputError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/system/failure.ts'

const KEY_BYTES = 32

/**
 * Runs `paceline keygen`: writes a new random key for a private mesh to `file`, or to stdout if that is null. Returns the exit code 0, and
 * throws if the file exists or can't be written.
 */
export async function makeKey(command: { readonly file: string | null }): Promise<number> {
  const key = `/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(KEY_BYTES).toString('hex')}\n`
  if (command.file === null) {
    process.stdout.write(key)
    return 0
  }
  try {
    await writeFile(command.file, key, { mode: 0o600, flag: 'wx' })
  } catch (error) {
    throw inputError(
      'KEY_NOT_WRITTEN',
      `Cannot write the key: ${describeFailure(error).message}. Name a new file in a folder you can write to`,
    )
  }
  process.stderr.write(`Wrote ${command.file}. Copy it to every host of the run and start peers with --secret-file.\n`)
  return 0
}
