import { PlanFeed } from '../../../src/agent/control/feed.ts'
import type { Leaderless } from '../../../src/barrier/mod.ts'

/** The feed of a node whose agent runs no stage. */
export function idleFeed(name: string, leaderless: () => Leaderless | null = () => null): PlanFeed {
  return new PlanFeed(name, leaderless, { stageEnded: async () => {}, stillWorking: () => [] })
}
