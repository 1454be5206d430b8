/** Which agents of a stage can be compared with each other. The page uses it too. Pure. */

interface StageOfAgents {
  readonly seconds: number
  readonly counted: readonly string[]
  readonly partial?: readonly string[]
  /** Only a stage that was released has it. */
  readonly unseen?: unknown
}

/**
 * Tells whether an agent's figures can be compared with those of the other agents in a stage: all its work is counted, or it worked for at
 * least half of a stage whose barrier was released. The storage may change over time, so an agent that was away for longer has met other
 * conditions.
 */
export function isCompared(
  stage: StageOfAgents,
  { name, seconds }: { readonly name: string; readonly seconds: number },
): boolean {
  if (stage.counted.includes(name)) return true
  return stage.unseen !== undefined && stage.partial?.includes(name) === true && 2 * seconds >= stage.seconds
}
