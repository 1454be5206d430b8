/** Names the storage that a run tested, and the hosts that had another kind of it. Pure. */

import { describeStorage, namesItsDevice, type RunSummary, type TargetOnStorage } from '../../results/mod.ts'
import { listed } from '../../shared/format.ts'

/** Longer lists of hosts end with their number. */
const NAMES_MAX = 9

/** As the user wrote it: "/mnt/a" for file:///mnt/a/paceline-RUN/, the subfolder in which `accept` and `check` work. */
function asWritten(uri: string, { run }: RunSummary): string {
  const [parent = uri] = uri.split(`/paceline-${run}/`)
  return parent.replace(/^(file|direct):\/\//, '').replace(/\/+$/, '') || '/'
}

/** Returns the folders or buckets that a run tested, as the user wrote them, in one text. */
export function targetOf(summary: RunSummary): string {
  const uris = summary.outline.targets ?? summary.storage.map(({ uri }) => uri)
  return listed([...new Set(uris.map((uri) => asWritten(uri, summary)))])
}

/** Returns short lines about the tested storage, for the head of a record: "/mnt/a on /dev/sdb (xfs, mounted at /mnt/a)". */
export function briefStorageLines(summary: RunSummary): string[] {
  const storage = summary.storage.map((one) => ({ ...one, createdBy: null }))
  const lines = storageLines({ ...summary, storage }, (uri) => asWritten(uri, summary))

  const { requests } = summary.outline
  return requests === undefined ? lines : [...lines, `requests with ${requests.join(', ')}`]
}

/**
 * Returns a line for each target with the device and file system that it is on. A line names its hosts unless all have that storage.
 * `nameOf` gives the text for a target's URI.
 */
export function storageLines(summary: RunSummary, nameOf = (uri: string): string => uri): string[] {
  const { storage, outline } = summary
  const everybody = hostsOf(storage, summary)

  const described = storage.map((target) => {
    const name = nameOf(target.uri)
    const text = namesItsDevice(target) ? `${name}, a raw device` : `${name} on ${describeStorage(target)}`
    const alike = storage.filter((other) => other.uri === target.uri && isSameMount(other, target))
    const hosts = hostsOf(alike, summary)
    return hosts.length === everybody.length ? text : `${listed(hosts, NAMES_MAX)}: ${text}`
  })

  const others = (outline.targets ?? []).filter((uri) => !storage.some((target) => target.uri === uri))
  return [...new Set([...described, ...others.map(nameOf)])]
}

function isSameMount(a: TargetOnStorage, b: TargetOnStorage): boolean {
  return a.device === b.device && a.fileSystem === b.fileSystem && a.mountPoint === b.mountPoint
}

/** "node1", or "agent-1 on node1" if the agent isn't named after its host. */
function hostsOf(targets: readonly TargetOnStorage[], { machines }: RunSummary): string[] {
  return [...new Set(targets.flatMap(({ agents }) => agents))].map((agent) => {
    const host = machines.find(({ name }) => name === agent)?.host || agent
    return host === agent ? agent : `${agent} on ${host}`
  })
}

/** Devices may have other names on each host, so they don't count. */
function kindOf({ fileSystem, device, mountPoint }: TargetOnStorage): string {
  if (fileSystem === '') return device.startsWith('/') ? 'a raw device' : 'an unknown file system'
  return mountPoint === '/' ? `the root file system (${fileSystem})` : `a mount of ${fileSystem}`
}

/**
 * Returns a warning if the hosts tested different kinds of storage, or else null. A host that lacks a mount and its line in /etc/fstab
 * shows in no other way.
 */
export function noteOnMixedStorage(summary: RunSummary): string | null {
  const kinds = [...Map.groupBy(summary.storage, kindOf)].map(([kind, own]) => ({ kind, hosts: hostsOf(own, summary) }))
  const everybody = hostsOf(summary.storage, summary)
  if (kinds.every(({ hosts }) => hosts.length === everybody.length)) return null

  const parts = kinds.map(({ kind, hosts }) => `${listed(hosts, NAMES_MAX)} used ${kind}`)
  return `The targets are on different kinds of storage: ${parts.join('; ')}. Make sure that no mount is missing`
}
