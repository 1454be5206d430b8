/** What Linux's SMB client has exchanged with each share, from the text of /proc/fs/cifs/Stats. Pure. */

import type { NameRequests } from '../../../work/results/evidence.ts'

/** The counters of one connection to a share. A reconnect keeps them. */
interface Connection {
  readonly read: number
  readonly written: number
  readonly writes: number
  readonly queryInfos: number
  readonly queryDirectories: number
  readonly setInfos: number
}

export interface ShareTraffic {
  readonly read: number
  readonly written: number
  readonly requests: NameRequests
}

/** Even a small folder takes one request for its names, and one to hear that there are no more. */
const REQUESTS_PER_LISTING = 2

/**
 * Returns `server/share` in lower case, both for `//Server/Share/folder` in the table of mounts and for `\\server\share` in the counters.
 */
export function shareOf(path: string): string {
  const [server, share] = path.split(/[\\/]/).filter((part) => part !== '')
  return `${server}/${share}`.toLowerCase()
}

/**
 * Returns the traffic of an SMB share between two readings of /proc/fs/cifs/Stats; null if they don't tell. Mounts with different users or
 * options have a connection each. Nothing says which is whose, and a new one renumbers the others, so all connections to the share are
 * added up.
 */
export function trafficOfShare(share: string, statsBefore: string, statsAfter: string): ShareTraffic | null {
  const before = connectionsTo(share, statsBefore)
  const after = connectionsTo(share, statsAfter)
  if (before.length === 0) return null
  // An unmount has taken the counters of a connection with it.
  if (after.length < before.length) return null

  const more = (what: keyof Connection): number => totalOf(after, what) - totalOf(before, what)
  // Requests are counted in 32 bits with a sign: 2,147,483,647 is followed by -2,147,483,648.
  const moreRequests = (what: keyof Connection): number => more(what) | 0

  const read = more('read')
  const written = more('written')
  const stat = moreRequests('queryInfos')
  const list = Math.floor(moreRequests('queryDirectories') / REQUESTS_PER_LISTING)
  const setattr = moreRequests('setInfos')

  // Somebody has reset the counters, or has mounted the share anew.
  if (Math.min(read, written, stat, list, setattr) < 0) return null
  // Some kernels count writes, but not their bytes. That must not look like a mount that ignores syncs.
  if (moreRequests('writes') > 0 && totalOf(after, 'written') === 0) return null

  // The client doesn't count the folders that programs read.
  return { read, written, requests: { stat, list, setattr, folders: 0 } }
}

function totalOf(connections: readonly Connection[], what: keyof Connection): number {
  return connections.reduce((sum, connection) => sum + connection[what], 0)
}

/** None if one of them lacks a counter, as with SMB 1. */
function connectionsTo(share: string, stats: string): Connection[] {
  // Each begins with a line such as `2) \\server\share`. While the server is away, a tab and DISCONNECTED follow.
  const [, ...sections] = stats.split(/^\d+\) /m)
  const connections = sections
    .filter((section) => shareOf(section.split(/[\t\n]/, 1)[0] ?? '') === share)
    .map(countersIn)

  return connections.flatMap(Object.values).some(Number.isNaN) ? [] : connections
}

function countersIn(section: string): Connection {
  const counter = (name: string): number => Number(new RegExp(`${name}: (-?\\d+)`).exec(section)?.[1])

  return {
    read: counter('Bytes read'),
    written: counter('Bytes written'),
    writes: counter('Writes'),
    queryInfos: counter('QueryInfos'),
    queryDirectories: counter('QueryDirectories'),
    setInfos: counter('SetInfos'),
  }
}
