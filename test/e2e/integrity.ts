/** What tests of integrity stages share: the ledgers that the submitter has heard, and storage that no other suite slows down. */

import { existsSync, mkdtempSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isOvertaken } from '../../src/io/kinds/integrity/overtaken.ts'
import { readHeard } from '../../src/results/mod.ts'
import type { Ledger } from '../../src/work/kinds/integrity/data.ts'
import { folderOf } from '../../src/work/kinds/integrity/folder.ts'
import { ledgerTopic } from '../../src/work/kinds/integrity/topic.ts'
import type { Cluster } from './cluster.ts'

/** On a disk that other suites write to, one fsync may take seconds. An agent rightly calls that a pause. */
export function folderInMemory(): string {
  return mkdtempSync(path.join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'paceline-e2e-'))
}

/** Resolves when the newest folder of the submitter has such a ledger of this writer. */
export async function untilHeard(
  cluster: Cluster,
  writer: string,
  holds: (ledger: Ledger) => boolean | Promise<boolean>,
): Promise<void> {
  const ledgers = async () => (await readHeard(await cluster.results())).statesOf(ledgerTopic)
  for (; ; await sleep(20)) {
    for (const one of await ledgers().catch(() => [])) if (one.writer === writer && (await holds(one))) return
  }
}

/** For a dead writer of files. A busy submitter needs a while to note what it was sent, and a kill would lose that. */
export async function untilCaughtUp(cluster: Cluster, writer: string): Promise<void> {
  await untilHeard(cluster, writer, async (ledger) => {
    const read = ({ name }: { name: string }) =>
      readFile(new URL(ledger.base + folderOf(ledger.run) + name)).catch(() => null)
    return !(await isOvertaken(ledger, read))
  })
}
