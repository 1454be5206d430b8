/** Checks the hello of a peer: does the sender belong to this run? */

import { namePattern } from '../../barrier/mod.ts'
import { checkHello, type Hello, type Identity, release, wireVersion } from '../messages/wire.ts'
import type { Mismatch, OtherRelease, PeerInfo } from '../types.ts'

export type Greeting =
  | { readonly ok: true; readonly hello: Hello }
  | {
      readonly ok: false
      readonly expected: string
      readonly got: string
      readonly other?: OtherRelease
      readonly mismatch?: Mismatch
    }

/**
 * Checks a peer's first message, and returns the hello, or why it is refused: it is malformed, or has another wire version, run or
 * identity. `before`: what the sender, identified by its peer ID, said about itself earlier.
 */
export function judgeHello(
  document: unknown,
  { run, version }: Pick<Identity, 'run' | 'version'>,
  before: PeerInfo | undefined,
): Greeting {
  // This comes first, because the rest of another release's hello may have any form.
  const theirs = release.safeParse(document).data
  if (theirs !== undefined && theirs.wire !== wireVersion) {
    const refusal = refused(showRelease(version, wireVersion), showRelease(theirs.version, theirs.wire))
    const { name, role } = theirs
    const isAgent = role === 'agent' && theirs.run === run && typeof name === 'string' && namePattern.test(name)
    if (!isAgent) return { ...refusal, mismatch: { isOtherRelease: true } }
    return {
      ...refusal,
      mismatch: { isOtherRelease: true, agent: name },
      other: { name, version: showVersion(theirs.version) },
    }
  }
  const checked = checkHello(document)
  if (!checked.ok) return refused('a hello', checked.fault)
  const hello = checked.value
  if (hello.run !== run) {
    const mismatch = { otherRun: hello.run, ...(hello.role === 'agent' && { agent: hello.name }) }
    return { ...refused(`run ${run}`, `run ${hello.run}`), mismatch }
  }
  // Each process makes its own peer ID, so the rest must not change either.
  const { name, incarnation, role } = hello
  if (before !== undefined && !(before.name === name && before.incarnation === incarnation && before.role === role)) {
    return refused(`${before.role} ${before.name}, as before`, `${role} ${name}`)
  }
  return { ok: true, hello }
}

function refused(expected: string, got: string): Greeting & { readonly ok: false } {
  return { ok: false, expected, got }
}

function showRelease(version: string, wire: number): string {
  return `Paceline ${showVersion(version)} (wire version ${wire})`
}

/** Returns another peer's version text with "?" for each unusual character, so that it is safe to print. */
export function showVersion(version: string): string {
  return version.replace(/[^\w.+-]/g, '?')
}
