/** Compares the puts in a run's results with those in the log of its bucket. Each agent signs with its own name. */

import type { RunSummary } from '../../src/cli/mod.ts'
import { type BucketProcess, startBucketProcess } from '../bucket/process.ts'
import { isBookkeeping } from '../bucket/request.ts'
import type { Cluster, PeerOptions } from './cluster.ts'

export const PUTS_PER_SECOND = 20

/** A stage whose puts go to a folder with its name. */
export function putStage(name: string, duration: string): object {
  const workload = [{ op: 'put', path: `${name}/`, size: 16 }]
  return {
    name,
    type: 'execute',
    duration,
    concurrency: 2,
    io_rate: { iops: PUTS_PER_SECOND, distribution: 'fixed' },
    workload,
  }
}

export class CountingBucket {
  readonly #server: BucketProcess

  private constructor(server: BucketProcess) {
    this.#server = server
  }

  /** It ends with the cluster. */
  static async start(cluster: Cluster, address = '127.0.0.1', options: PeerOptions = {}): Promise<CountingBucket> {
    const launch = (script: string, argument: string) => cluster.command([argument], { ...options, script }).process
    return new CountingBucket(await startBucketProcess({ address }, launch))
  }

  /** For the node with this name. `args`: its other flags. */
  access(name: string, args: readonly string[] = []): PeerOptions {
    return {
      args: ['--allow', 's3://bucket/', '--endpoint', this.#server.endpoint, ...args],
      env: { AWS_ACCESS_KEY_ID: name, AWS_SECRET_ACCESS_KEY: 'made-up', AWS_EC2_METADATA_DISABLED: 'true' },
    }
  }

  /** The puts of a stage so far, by agent. */
  served(stage: string): Record<string, number> {
    const counts: Record<string, number> = {}
    for (const { op, name, accessKey } of this.#server.log) {
      const isCounted = op === 'put' && `/${name}`.includes(`/${stage}/`) && !isBookkeeping(name)
      if (isCounted) counts[accessKey] = (counts[accessKey] ?? 0) + 1
    }
    return counts
  }
}

/** The puts of a stage by agent, in the folder of `owner` or else in the submitter's. Throws unless they add up to the stage's total. */
export async function counted(cluster: Cluster, stage: string, owner?: string): Promise<Record<string, number>> {
  const { stages } = (await cluster.summary(owner)) as unknown as RunSummary
  const { agents = [], ops = [] } = stages.find(({ name }) => name === stage) ?? {}
  const counts = Object.fromEntries(agents.map((agent) => [agent.name, agent.ops[0]?.count ?? 0]))
  const sum = Object.values(counts).reduce((all, count) => all + count, 0)
  if (sum !== ops[0]?.count)
    throw new Error(`The agents of ${stage} have ${sum} puts, but its total has ${ops[0]?.count}`)
  return counts
}
