/** The answer of `paceline diagnose`, and the names by which its judge finds the stages of its plan. */

import { z } from 'zod'

const text = z.string().max(100_000)

export const LOADS = ['large-reads', 'large-writes', 'small-reads'] as const
export type LoadName = (typeof LOADS)[number]

/** The stages of one load, in order: all hosts, each endpoint, each host, the suspects, and all hosts again. */
export type Pass = 'together' | 'through' | 'alone' | 'again' | 'together-again'

/** Returns the name of a stage in the plan of `paceline diagnose`, such as "large-reads-alone". */
export function stageOfPass(load: LoadName, pass: Pass): string {
  return `${load}-${pass}`
}

export const bottleneckSchema = z.object({
  cause: z.enum(['host', 'link', 'endpoint', 'path', 'shared', 'clients', 'unknown']),
  agents: z.array(text),
  endpoints: z.array(text),
  loads: z.array(text),
  text,
})

export type Bottleneck = z.infer<typeof bottleneckSchema>

/**
 * Tells whether a bottleneck blames particular `agents` or `endpoints`: true for the causes host, link, endpoint and path; false for
 * shared, clients and unknown. With `unknown`, they are only what to look at next.
 */
export function isCulprit({ cause }: Pick<Bottleneck, 'cause'>): boolean {
  return cause !== 'shared' && cause !== 'clients' && cause !== 'unknown'
}
