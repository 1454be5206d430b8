/** A broken invariant, which is a bug in Paceline. The node must stop instead of continuing with a wrong state. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError'
  readonly code = 'BARRIER_INVARIANT'
}

/** Throws an InvariantError that names `rule`, if the condition is false. */
export function assert(condition: boolean, rule: string): asserts condition {
  if (!condition) throw new InvariantError(`Broken invariant: ${rule}. This is a bug in Paceline; please report it`)
}
