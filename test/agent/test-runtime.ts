/** Creates the runtime of an agent that has no mesh. It doesn't import Vitest, so simulations can use it too. */

import { AgentRuntime, type AgentRuntimeOptions } from '../../src/agent/agent-runtime.ts'
import type { Wires } from '../../src/agent/channel-end.ts'

type Needed = Pick<AgentRuntimeOptions, 'self' | 'runId' | 'start' | 'containment'>

/** Links that lead nowhere. */
export const NO_WIRES: Wires = { send: () => {}, spread: () => {}, isLost: () => false }

export function createTestRuntime(options: Needed & Partial<AgentRuntimeOptions>): AgentRuntime {
  return new AgentRuntime({
    ownPlan: null,
    endpoint: null,
    resultFolders: [],
    wasMember: false,
    versionOf: () => undefined,
    sharesHost: () => false,
    offsetMs: () => 0,
    wires: NO_WIRES,
    ...options,
  })
}
