/** How a start skew is shown, in the terminal and on the page. Pure. */

/**
 * Formats the skew between the agents' starts with its uncertainty: "0.01 ms ± 200 ms". The uncertainty is left out if it isn't larger than
 * the skew. `errorMs` is null if a clock wasn't compared, and undefined in results of older releases.
 */
export function skewText(ms: number, errorMs: number | null | undefined, format: (ms: number) => string): string {
  if (errorMs === null) return `${format(ms)} ± unknown`
  return errorMs !== undefined && errorMs > ms ? `${format(ms)} ± ${format(errorMs)}` : format(ms)
}
