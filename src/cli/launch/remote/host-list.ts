/** Which hosts a run uses, and the names of their agents. Pure. */

import { isIP } from 'node:net'
import { expandRanges, wordsOfList } from '../../../plan/mod.ts'
import { inputError, type PacelineError } from '../../../shared/errors.ts'
import { plural } from '../../../shared/format.ts'
import { plainName } from '../../../shared/names.ts'

export interface PlannedHost {
  /** Its name for the launcher. */
  readonly target: string
  /** Name of its agent. */
  readonly name: string
}

/** As many as a plan can have agents. */
const HOSTS_MAX = 1000

/** All agents join the first hosts of the list, and learn about the others there. One of these is enough. */
export const JOINED_HOSTS = 5

/** In the hosts files of MPI, these say how many processes a host runs. It gets one agent anyway. */
const SLOTS = /[ \t](?:slots|max[_-]slots|count|cpus?)[ \t]*=[ \t]*\d+/g

/** MPICH's `host:4`. An IPv6 address needs brackets to have a number after it. */
const SLOTS_AFTER_COLON = /^([^:]+|[^:]*\[[^\]]*\]):(\d{1,3})$/
const NAME_AND_PORT = /^([^:]+|\[[^\]]*\]):(\d+)$/
const PORT_MAX = 65_535
/** A shorter list of hosts is easier to read without ranges. */
const UNFOLDED_MAX = 8

export interface HostsFile {
  readonly targets: readonly string[]
  /** For a user who may have meant ports. */
  readonly note: string | null
}

/**
 * Parses the text of a hosts file, and returns each host once. It also takes MPICH's `host:4`, and a host on several lines, as PBS and LSF
 * list it for each slot. Throws `BAD_HOSTS`.
 */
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

  for (const columns of line.split(/,(?![\d,-]*\])/).map(wordsOfList)) {
    const address = columns.find((word) => isIP(word) !== 0)
    const name = columns.find((word) => /^[^:]*[a-z][^:]*$/i.test(word) && isIP(destinationOf(word).host) === 0)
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

function withoutRemarks(text: string): string {
  return text.replaceAll(/#.*/g, '').replaceAll(SLOTS, '')
}

/**
 * Parses a list of hosts, and expands Slurm's ranges such as `node[01-16,20]`. Lines or commas separate the hosts, and `#` begins a
 * comment. Throws `BAD_HOSTS`, with `place` before the cause.
 */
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

/**
 * Shortens a long list of hosts by folding neighbors into ranges such as `node[01-16]`. From the result, `readHostList` makes the same
 * targets in the same order.
 */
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

/**
 * Assigns an agent's name to each host that the run uses. Agents that the plan names go to the hosts of the same name, and the other agents
 * to the remaining hosts in order. Without names in the plan, agents are named after their hosts. Throws a PacelineError `BAD_HOSTS`.
 */
export function planHosts(targets: readonly string[], agents: readonly string[]): PlannedHost[] {
  const twice = targets.find((target, at) => targets.indexOf(target) !== at)
  if (twice !== undefined) throw badHosts(`${twice} is listed twice`)
  // A word that begins with a dash would be an option of ssh.
  const wrong = targets.find((target) => !/^[^-\s][^\s]*$/.test(target))
  if (wrong !== undefined) throw badHosts(`"${wrong}" is not the name of a host`)
  if (targets.length === 0) throw badHosts('there are none')
  if (agents.length === 0) {
    const names = targets.map(agentNameOf)
    const taken = new Set(names)
    return targets.map((target, at) => {
      const short = names[at] ?? ''
      if (names.indexOf(short) === at) return { target, name: short }
      let name = short
      for (let number = at + 1; taken.has(name); number++) name = `${short.slice(0, 59)}-${number}`
      taken.add(name)
      return { target, name }
    })
  }
  if (agents.length > targets.length) {
    throw badHosts(
      `the plan names ${agents.length} agents (${nameHosts(agents)}), but the run has only ${plural(targets.length, 'host')}`,
    )
  }
  const own = new Map<string, string>()
  const unplaced = new Set(agents)
  // A whole name counts first, because n1.east and n1.west have the same short one.
  for (const nameOf of [(target: string) => destinationOf(target).host, agentNameOf]) {
    for (const target of targets) {
      const name = nameOf(target)
      if (!own.has(target) && unplaced.delete(name)) own.set(target, name)
    }
  }
  const rest = [...unplaced]
  return targets.flatMap((target) => {
    const name = own.get(target) ?? rest.shift()
    return name === undefined ? [] : [{ target, name }]
  })
}

/** Returns the name that a host's agent gets by default: `user@host1.example.com:2222` becomes `host1`; an address stays whole. */
export function agentNameOf(target: string): string {
  const { host } = destinationOf(target)
  const short = /^[\d.]+$|:/.test(host) ? host : (host.split('.')[0] ?? '')
  const name = short.replaceAll(/[^A-Za-z0-9._-]/g, '-').replace(/^[^A-Za-z0-9]+/, '')
  return plainName.pattern.test(name) ? name : 'host'
}

function badHosts(what: string): PacelineError {
  return inputError('BAD_HOSTS', `Cannot use this list of hosts: ${what}`)
}
