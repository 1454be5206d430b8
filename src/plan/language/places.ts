/** Where each agent finds what a plan names, and which agents find the same objects. Pure. */

/** Settings of one named agent (`distributed.agents[]`); null: those of the plan. */
export interface AgentOverride {
  readonly name: string
  readonly target: string | null
  readonly concurrency: number | null
  readonly threads?: number | null
  readonly accelerators?: number
  readonly interfaces?: readonly string[]
  readonly endpoints: readonly string[] | null
  readonly endpointStrategy: 'round_robin' | 'least_connections' | null
  /** For commands. */
  readonly env: Readonly<Record<string, string>>
}

/** Where an agent's paths begin, and its endpoints if there are several. */
export interface Place {
  readonly target: string | null
  readonly endpoints: readonly string[] | null
  /** In the turn of one endpoint: its index. All paths then go through it. */
  readonly only?: number
}

export interface PlacesContext {
  readonly target: string | null
  readonly endpoints: readonly string[] | null
  readonly endpointStrategy: 'round_robin' | 'least_connections'
  /** The targets and endpoints of single agents lead to the same objects. */
  readonly endpointsShared: boolean
  readonly agents: readonly AgentOverride[]
}

export interface AgentPlace extends Place, Pick<PlacesContext, 'endpointStrategy'> {
  readonly name: string
  readonly concurrency: number | null
  readonly threads: number | null
  readonly interfaces: readonly string[] | null
  /** Variables of this agent for commands. */
  readonly env: Readonly<Record<string, string>>
  readonly members: Places
}

/**
 * Knows the target, endpoints and own settings of each agent, and which agents see the same objects. It is made once for all members,
 * because a plan may have a thousand agents.
 */
export class Places {
  readonly count: number
  readonly names: readonly string[]
  readonly #context: PlacesContext
  readonly #overrides: ReadonlyMap<string, AgentOverride>
  /** Agents that see the same target and endpoints. */
  readonly #groups: readonly (readonly string[])[]
  /** Agents by the URIs at which they find something. */
  readonly #finders = new Map<string, ReadonlyMap<string, readonly string[]>>()

  constructor(context: PlacesContext, members: readonly string[]) {
    this.count = members.length
    this.names = members
    this.#context = context
    this.#overrides = new Map(context.agents.map((override) => [override.name, override]))
    this.#groups = [...Map.groupBy(members, (name) => JSON.stringify(this.#sharedPlaceOf(name))).values()]
  }

  /** Returns an agent's target, endpoints and own settings. Its target and endpoints default to those of the plan. */
  placeOf(agent: string): AgentPlace {
    const { target, endpoints, endpointStrategy } = this.#context
    const own = this.#overrides.get(agent)
    return {
      name: agent,
      target: own?.target ?? target,
      endpoints: own?.endpoints ?? endpoints,
      endpointStrategy: own?.endpointStrategy ?? endpointStrategy,
      concurrency: own?.concurrency ?? null,
      threads: own?.threads ?? null,
      interfaces: own?.interfaces ?? null,
      env: own?.env ?? {},
      members: this,
    }
  }

  /** What decides whether two agents find the same objects. */
  #sharedPlaceOf(agent: string): Place {
    const { target, endpoints, endpointsShared } = this.#context
    const own = endpointsShared ? undefined : this.#overrides.get(agent)
    return { target: own?.target ?? target, endpoints: own?.endpoints ?? endpoints }
  }

  /**
   * The agents that find something at the same URIs as `agent`; undefined for all of them. `key` stands for what is looked
   * for, `urisAt` says where it is.
   */
  sharersOf(agent: Place, key: string, urisAt: (place: Place) => readonly string[]): readonly string[] | undefined {
    if (this.#groups.length < 2) return undefined
    const finders = this.#finders.getOrInsertComputed(key, () => this.#findersOf(urisAt))
    return finders.size < 2 ? undefined : finders.get(urisAt(agent).join('\n'))
  }

  #findersOf(urisAt: (place: Place) => readonly string[]): ReadonlyMap<string, readonly string[]> {
    const finders = Map.groupBy(this.#groups, ([name = '']) => urisAt(this.#sharedPlaceOf(name)).join('\n'))
    return new Map([...finders].map(([uris, groups]) => [uris, groups.flat()]))
  }
}

/**
 * Groups members by their settings in `distributed.agents`. Those of a group do the same work, so one of them stands for all when a plan is
 * described.
 */
export function groupByOwnSettings(context: PlacesContext, members: readonly string[]): string[][] {
  const overrides = new Map(context.agents.map(({ name, ...override }) => [name, JSON.stringify(override)]))
  return [...Map.groupBy(members, (name) => overrides.get(name)).values()]
}
