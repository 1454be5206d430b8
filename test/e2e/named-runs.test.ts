/** A run ID that the user gives may have been used before, however it is spelled. */

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster } from './cluster.ts'

it("a run ID that looks like a generated one isn't taken for new, so the files of an earlier run are no damage", async () => {
  await using cluster = await Cluster.of([])
  const data = path.join(cluster.folder, 'data')

  const run = async (count: number, size: string): Promise<void> => {
    const plan = `target: file://${data}/
verify: true
concurrency: 1
stages:
  - { name: put, type: hybrid, expected_tasks: ${count}, workload: [{ op: put, path: new/, size: ${size} }] }
  - { name: get, type: execute, epochs: 1, workload: [{ op: get, path: "new/*" }] }
`
    await writeFile(path.join(cluster.folder, 'plan.yaml'), plan)
    const program = cluster.command(['run', 'plan.yaml', '--agents', '1', '--run-id', 'run-0efdf968'])
    expect((await program.ended).code, program.stdout).toBe(0)
  }

  await run(20, '4KiB')
  // Half of the first run's files stay, with their smaller size.
  await run(10, '8KiB')
})
