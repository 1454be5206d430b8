/** Reads settings from the environment. */

export type Environment = Readonly<Record<string, string | undefined>>

/** Reads environment variables. Empty ones, and those that Deno hides from this process, count as not set. */
export class Variables {
  readonly #env: Environment

  constructor(env: Environment) {
    this.#env = env
  }

  get(name: string): string | null {
    try {
      const value = this.#env[name]
      return value === undefined || value === '' ? null : value
    } catch (error) {
      if (error instanceof Error && error.name === 'NotCapable') return null
      throw error
    }
  }
}
