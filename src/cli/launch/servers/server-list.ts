/** Which machines `--servers` names, and what the results call them. Pure. */

import { expandRanges, wordsOfList } from '../../../plan/mod.ts'
import { NAME_CHARS_MAX, SERVERS_MAX } from '../../../results/folder/servers/records.ts'
import { inputError, type PacelineError } from '../../../shared/errors.ts'
import { printable } from '../../../shared/width.ts'
import { agentNameOf, destinationOf, faultOfHost } from '../remote/host-list.ts'

const EXPORTER_PORT = 9100

export interface ListedServer {
  readonly name: string
  /** The URL of a node_exporter, or a host for SSH. */
  readonly address: URL | string
}

/** A server, with its possible names from the shortest to the longest. */
interface Unnamed extends Pick<ListedServer, 'address'> {
  readonly names: readonly string[]
}

/** Parses the list of `--servers`, and expands its ranges. Each server gets the shortest name that no other one has. Throws `BAD_SERVERS`. */
export function readServerList(text: string): ListedServer[] {
  const expanded = expandRanges(wordsOfList(text), SERVERS_MAX, 'servers')
  if ('fault' in expanded) throw badServers(expanded.fault)
  if (expanded.names.length === 0) throw badServers('there are none')

  const servers = expanded.names.map((word) => (/^(?!ssh:)\w+:\/\//.test(word) ? exporterAt(word) : hostAt(word)))
  const sharing = Map.groupBy(
    servers.flatMap(({ names }) => [...new Set(names)]),
    (name) => name,
  )
  return servers.map(({ address, names }) => {
    const name = names.find((one) => sharing.get(one)?.length === 1)
    if (name === undefined) throw badServers(`${names.at(-1)} is listed twice`)
    if (name.length > NAME_CHARS_MAX) throw badServers(`the name of a server may have ${NAME_CHARS_MAX} characters`)
    return { name, address }
  })
}

/** No name has the query, which may be a token. */
function exporterAt(word: string): Unnamed {
  const shown = word.replace(/\?.*/, '')
  if (!/^https?:/i.test(word)) throw badServers(`"${shown}" is neither a host nor a URL with http or https`)
  if (!URL.canParse(word)) throw badServers(`"${shown}" is not a URL such as http://store1:9100/metrics`)

  const url = new URL(word)
  // At "/", node_exporter only has a page with a link.
  if (url.pathname === '/') url.pathname = '/metrics'
  return {
    address: url,
    names: [
      url.hostname.startsWith('[') ? url.hostname : agentNameOf(url.hostname),
      url.hostname,
      url.host,
      `${url.host}${url.pathname}`,
    ],
  }
}

function hostAt(word: string): Unnamed {
  // A word that begins with a dash would be an option of ssh.
  if (/^[-./]|=/.test(word) || printable(word) !== word) throw badServers(`"${word}" is not the name of a host`)
  if (/:\d+\/./.test(word)) throw badServers(`"${word}" is not the name of a host; for a URL, write http://${word}`)
  const fault = faultOfHost(word)
  if (fault !== null) throw badServers(fault)

  const { host, port } = destinationOf(word)
  // Prometheus lists its targets in this form.
  if (port === EXPORTER_PORT && !word.startsWith('ssh://')) {
    throw badServers(`"${word}" has the port of node_exporter, so write http:// before it. For SSH, write ssh://`)
  }
  return { address: word, names: [agentNameOf(word), host, port === null ? host : `${host}:${port}`] }
}

function badServers(what: string): PacelineError {
  return inputError('BAD_SERVERS', `Cannot use the list of --servers: ${printable(what)}`)
}
