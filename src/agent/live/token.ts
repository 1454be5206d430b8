/** The token of the live view: read from a file, or generated. */

import { randomBytes } from 'node:crypto'
import { inputError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { readText } from '../../shared/system/text-files.ts'

/** Shorter tokens can be guessed. */
const CHARS_MIN = 16
const CHARS_MAX = 512

/** Returns a random access token for the live view. */
export function newToken(): string {
  return randomBytes(24).toString('base64url')
}

/**
 * Reads the access token of the live view from a file. Throws the PacelineError HTTP_TOKEN if the file can't be read, or doesn't hold 16 to
 * 512 printable ASCII characters without spaces.
 */
export async function readToken(file: string): Promise<string> {
  const refuse = (why: string) => inputError('HTTP_TOKEN', `The token in ${file} cannot be used: ${why}`)
  let token: string
  try {
    token = (await readText(file)).trim()
  } catch (error) {
    throw refuse(describeFailure(error).message)
  }
  if (/^[\x21-\x7e]*$/.test(token) && token.length >= CHARS_MIN && token.length <= CHARS_MAX) return token
  throw refuse(
    `it must be one line of ${CHARS_MIN} to ${CHARS_MAX} characters without spaces, such as from "openssl rand -hex 16"`,
  )
}
