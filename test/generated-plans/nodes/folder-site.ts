/**
 * Real folders, with symbolic links as their mounts. A folder keeps no log, so the requests come from the agents' operation logs. The oracle
 * compares those with the files at each barrier.
 */

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { zstdDecompressSync } from 'node:zlib'
import { agentsOf, allPlacesOf, type Case, MKDIR_FOLDER, placesOf, ROOT } from '../case.ts'
import { belowTarget } from '../names.ts'
import { type Address, type LoggedRequest, loggedOpOf, objectsBefore, type StoredObject } from '../storage.ts'
import { damaged, type ResultFolder, type Site } from './site.ts'

export function createFolderSite(given: Case, root: string): Site {
  const places = allPlacesOf(given)
  const fileOf = ({ place, name }: Address): string => path.join(root, place, 'bench', name)

  for (const place of places) mkdirSync(fileOf({ place, name: '' }), { recursive: true })
  if (given.site.includes('mount')) {
    for (const mount of ['mount-1', 'mount-2', ...agentsOf(given)]) symlinkSync('shared', path.join(root, mount))
  }
  for (const object of objectsBefore(given)) {
    mkdirSync(path.dirname(fileOf(object)), { recursive: true })
    writeFileSync(fileOf(object), Buffer.alloc(object.size))
  }

  function objectsBelow(place: string, folder: string): StoredObject[] {
    return namesIn(fileOf({ place, name: folder })).flatMap((entry) => {
      const address = { place, name: folder + entry }
      const found = statSync(fileOf(address), { throwIfNoEntry: false })
      if (found === undefined) return []
      if (found.isFile()) return { ...address, size: found.size }
      return folder === MKDIR_FOLDER && entry.startsWith('obj_')
        ? { ...address, size: 0 }
        : objectsBelow(place, `${address.name}/`)
    })
  }

  return {
    localize: (yaml) => `${yaml.replaceAll(ROOT, root)}op_log: true\n`,
    endpointOf: () => null,
    begin() {},
    snapshot: () => places.flatMap((place) => objectsBelow(place, '')),
    // No event tells of a lane's progress, and any moment is a valid one for a loss.
    underWay: () => sleep(1),
    readLog(results, iterations) {
      const rows = rowsIn(results)
      rows.sort(({ end: a = '' }, { end: b = '' }) => (a < b ? -1 : 1))
      return rows.map((row) => requestOf(row, given, iterations))
    },
    readSpans: (results, iterations) =>
      rowsIn(results).map(({ stage = '', client_id: agent, start = '', end = '' }) => ({
        iteration: iterations.indexOf(stage) + 1,
        agent,
        from: timeOf(start),
        until: timeOf(end),
      })),
    damage(object, fault) {
      if (fault === 'lose') rmSync(fileOf(object))
      else writeFileSync(fileOf(object), damaged(readFileSync(fileOf(object)), fault))
    },
    makeTrouble() {},
    async close() {},
  }
}

/** A cleanup may have removed the target, and the folders of lock files come and go at any time. */
function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw error
  }
}

type Row = Readonly<Record<string, string | undefined>>

function rowsIn(results: readonly ResultFolder[]): Row[] {
  return results.flatMap(({ agent, folder }) => readTable(path.join(folder, 'agents', agent, 'op_log.tsv.zst')))
}

/** `Date.parse` alone would drop all below a millisecond. */
function timeOf(text: string): number {
  const [, second = '', fraction = ''] = /^(.*?)(\.\d+)?Z$/.exec(text) ?? []
  return Date.parse(`${second}Z`) + 1000 * Number(`0${fraction}`)
}

function readTable(file: string): Row[] {
  if (!existsSync(file)) return []

  const lines = String(zstdDecompressSync(readFileSync(file)))
    .trimEnd()
    .split('\n')
  const [columns = [], ...rows] = lines.map((line) => line.split('\t'))
  return rows.map((cells) => Object.fromEntries(columns.map((column, at) => [column, cells[at]])))
}

function requestOf(row: Row, { site }: Case, iterations: readonly string[]): LoggedRequest {
  const { op = '', client_id: agent = '', file = '', stage = '', error = '', bytes } = row
  return {
    iteration: iterations.indexOf(stage) + 1,
    agent,
    op: op === 'HEAD' ? 'stat' : loggedOpOf(op.toLowerCase()),
    place: placesOf(site, agent)[0] ?? '',
    name: belowTarget(file),
    size: Number(bytes),
    existed: !/ENOENT|not found|no such|not exist/i.test(error),
  }
}
