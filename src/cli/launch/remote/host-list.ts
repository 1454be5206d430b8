/** Reads and writes lists of hosts. A target is one host as the user has written it, such as `user@node1:2222`. Pure. */

import { expandRanges, wordsOfList } from '../../../plan/mod.ts'
import { inputError, type PacelineError } from '../../../shared/errors.ts'
import { plainName } from '../../../shared/names.ts'

export interface PlannedHost {
  /** Its name for the launcher. */
  readonly target: string
  /** Name of its agent. */
  readonly name: string
}

/** As many as a plan can have agents. */
export const HOSTS_MAX = 1000

/** All agents join the first hosts of the list, and learn about the others there. One of these is enough. */
export const JOINED_HOSTS = 5

/** In the hosts files of MPI, these say how many processes a host runs. It gets one agent anyway. */
const SLOTS = /[ \t](?:slots|max[_-]slots|count|cpus?)[ \t]*=[ \t]*\d+/g

/** `node1:2222` or `[::1]:2222`. */
const NAME_AND_PORT = /^([^:]+|\[[^\]]*\]):(\d+)$/
const PORT_MAX = 65_535
/** A shorter list of hosts is easier to read without ranges. */
const UNFOLDED_MAX = 8

/** Removes comments and numbers of slots. */
export function withoutRemarks(text: string): string {
  return text.replaceAll(/#.*/g, '').replaceAll(SLOTS, '')
}

/** Parses hosts between commas or lines, and expands ranges such as `node[01-16,20]`. Throws `BAD_HOSTS`, with `place` before the cause. */
export function readHostList(text: string, place = ''): string[] {
  const words = wordsOfList(withoutRemarks(text))
  const option = words.find((word) => word.includes('='))
  if (option !== undefined)
    throw badHosts(`${place}"${option}" is not the name of a host; put options of SSH into ~/.ssh/config`)

  const expanded = expandRanges(words, HOSTS_MAX, 'hosts')
  if ('fault' in expanded) throw badHosts(`${place}${expanded.fault}`)

  for (const name of expanded.names) {
    if (/^\.{0,2}\//.test(name)) throw badHosts(`${place}"${name}" is a path; for a file of hosts, use --hosts-file`)
    const fault = faultOfHost(name)
    if (fault !== null) throw badHosts(`${place}${fault}`)
  }
  return expanded.names
}

/** Says what is wrong with one host of a list whose ranges are expanded. Null if nothing is. */
export function faultOfHost(name: string): string | null {
  const { host, port } = destinationOf(name)
  if (/[[\]]/.test(host)) return `"${name}" is not a range such as node[01-16]`
  // An IPv6 address has more colons.
  if (host === '' || /^[^:]*:[^:]*$/.test(host)) {
    return `"${name}" is not the name of a host; write HOST, USER@HOST or USER@HOST:PORT`
  }
  return port !== null && (port < 1 || port > PORT_MAX) ? `the port in "${name}" must be from 1 to ${PORT_MAX}` : null
}

export interface Destination {
  readonly user: string | null
  /** A name, an alias, or an address without brackets. */
  readonly host: string
  readonly port: number | null
}

/** Reads `user@host:port` and `ssh://user@host:port`, in which only the host is required. */
export function destinationOf(target: string): Destination {
  const [, user = null, place = ''] = /^(?:ssh:\/\/)?(?:(.*)@)?(.*?)\/?$/.exec(target) ?? []
  const [, name = place, port] = NAME_AND_PORT.exec(place) ?? []
  // Brackets with colons hold an IPv6 address.
  return { user, host: name.replace(/^\[(.*:.*)\]$/, '$1'), port: port === undefined ? null : Number(port) }
}

/** Returns an SSH target with its user replaced by `user`, or removed if that is null. */
export function withUser(target: string, user: string | null): string {
  return target.replace(/^(ssh:\/\/)?(.*@)?/, (_, scheme = '') => `${scheme}${user === null ? '' : `${user}@`}`)
}

/** Folds a long list into ranges such as `node[01-16]`, from which `readHostList` makes the same targets in the same order. */
export function inRanges(targets: readonly string[]): string[] {
  if (targets.length <= UNFOLDED_MAX) return [...targets]

  const words: string[] = []
  for (let at = 0; at < targets.length;) {
    const { word, count } = longestRange(targets, at)
    words.push(word)
    at += count
  }
  return words
}

/** The range that begins with the target at this position. Any number in its name may be the one that counts up. */
function longestRange(targets: readonly string[], at: number): { readonly word: string; readonly count: number } {
  const target = targets[at] ?? ''
  let longest = { word: target, count: 1 }
  if (target.includes('[')) return longest

  for (const { 0: first, index } of target.matchAll(/(?<!\d)\d{1,8}(?!\d)/g)) {
    const [before, after] = [target.slice(0, index), target.slice(index + first.length)]
    const numberAt = (step: number): string => String(Number(first) + step).padStart(first.length, '0')
    let count = 1
    while (targets[at + count] === `${before}${numberAt(count)}${after}`) count += 1
    if (count > longest.count) longest = { word: `${before}[${first}-${numberAt(count - 1)}]${after}`, count }
  }
  return longest
}

/** Returns the hosts as a short list for a sentence, with ranges and "and N more". It stays short at any number. */
export function nameHosts(targets: readonly string[]): string {
  const shown = inRanges(targets).slice(0, 2 * UNFOLDED_MAX)
  const expanded = expandRanges(shown, targets.length, 'hosts')
  const more = targets.length - ('names' in expanded ? expanded.names.length : shown.length)
  return `${shown.join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}

/** Returns the name that a host's agent gets by default: `user@host1.example.com:2222` becomes `host1`; an address stays whole. */
export function agentNameOf(target: string): string {
  const { host } = destinationOf(target)
  const short = /^[\d.]+$|:/.test(host) ? host : (host.split('.')[0] ?? '')
  const name = short.replaceAll(/[^A-Za-z0-9._-]/g, '-').replace(/^[^A-Za-z0-9]+/, '')
  return plainName.pattern.test(name) ? name : 'host'
}

export function badHosts(what: string): PacelineError {
  return inputError('BAD_HOSTS', `Cannot use this list of hosts: ${what}`)
}
