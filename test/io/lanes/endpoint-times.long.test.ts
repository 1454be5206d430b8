/** The latencies of an endpoint lack the wait for a lane, so a missed rate hides no slow endpoint. */

import { expect, it } from 'vitest'
import { resolveContainment } from '../../../src/io/mod.ts'
import { countOf, op, operations, runStage, startEngine, tempFolder } from '../helpers.ts'
import { startS3 } from '../stores/s3-servers.ts'

it.each(['files', 'object storage'])(
  "on %s, one lane's times through all endpoints fit into the stage",
  async (kind) => {
    const base = kind === 'files' ? `file://${tempFolder()}/` : (await startS3()).base
    const endpoints = [`${base}a/`, `${base}b/`]
    const puts = op('put', '', { uris: endpoints, size: { kind: 'fixed', bytes: 100 } })
    // All are due at once, so their latencies add up to about a hundred times the stage.
    const work = operations([puts], 200, { endpoints, concurrency: 1, rate: { opsPerSecond: 1e6, arrivals: 'fixed' } })

    const result = await runStage(startEngine(resolveContainment([base], false)), work)
    const totalMs = (result.endpoints ?? []).reduce((sum, { times }) => sum + (times?.totalNs ?? 0) / 1e6, 0)

    expect(countOf(result, 'put').count).toBe(200)
    expect(result.endpoints).toMatchObject(Array(2).fill({ ops: 100, bytes: 10_000 }))
    expect(totalMs).toBeGreaterThan(0)
    expect(totalMs).toBeLessThan(2 * (result.endedAt - result.startedAt))
  },
)
