/** Reads the file of `--hosts-file`, also in the forms that MPI and schedulers write. Pure. */

import { isIP } from 'node:net'
import { wordsOfList } from '../../../plan/mod.ts'
import { badHosts, destinationOf, HOSTS_MAX, readHostList, withoutRemarks } from './host-list.ts'

/** MPICH's `host:4`. An IPv6 address needs brackets to have a number after it. */
const SLOTS_AFTER_COLON = /^([^:]+|[^:]*\[[^\]]*\]):(\d{1,3})$/
/** A comma between hosts, unlike that in `node[1,3]`. */
const COMMA_OUTSIDE_RANGE = /,(?![\d,-]*\])/
/** A word with a letter and without a colon. */
const LIKE_A_NAME = /^[^:]*[a-z][^:]*$/i

export interface HostsFile {
  readonly targets: readonly string[]
  /** For a user who may have meant ports. */
  readonly note: string | null
}

/** Returns each host once, although PBS and LSF list it for each slot. Throws `BAD_HOSTS`. */
export function readHostsFile(text: string): HostsFile {
  const targets = new Set<string>()
  let note: string | null = null

  for (const [at, line] of text.split('\n').entries()) {
    const place = `line ${at + 1}`
    const fault = faultOfLine(withoutRemarks(line))
    if (fault !== null) throw badHosts(`${place}: ${fault}`)

    for (const word of readHostList(line, `${place}: `)) {
      const [, target = word, slots] = SLOTS_AFTER_COLON.exec(word) ?? []
      if (slots !== undefined) {
        note ??= `in ${place} of the hosts file, ${slots} counts as a number of slots. For an SSH port, write ssh://${word}`
      }
      targets.add(target)
    }
    if (targets.size > HOSTS_MAX) throw badHosts(`it has more than ${HOSTS_MAX} hosts`)
  }
  return { targets: [...targets], note }
}

/** In the columns of /etc/hosts or of a scheduler's file, one host would count as two. */
function faultOfLine(line: string): string | null {
  const number = wordsOfList(line).find((word) => /^\d+$/.test(word))
  if (number !== undefined) return `${number} is not the name of a host; remove it, or write HOST:${number}`

  for (const columns of line.split(COMMA_OUTSIDE_RANGE).map(wordsOfList)) {
    const address = columns.find((word) => isIP(word) !== 0)
    const name = columns.find((word) => LIKE_A_NAME.test(word) && isIP(destinationOf(word).host) === 0)
    if (address !== undefined && name !== undefined) {
      return `the address ${address} stands beside the name ${name}; keep one of them, or put a comma between two hosts`
    }

    const alias = columns.find((short) => columns.some((long) => isShortFor(short, long)))
    if (alias !== undefined) {
      return `${alias} stands beside its full name; keep one of them, or put a comma between two hosts`
    }
  }
  return null
}

/** Whether one word is the other without its domain, as `node1` is for `node1.example.com`. */
function isShortFor(short: string, long: string): boolean {
  const hostOf = (word: string): string => destinationOf(word).host.toLowerCase()
  return hostOf(long).startsWith(`${hostOf(short)}.`)
}
