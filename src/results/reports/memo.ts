/** Merging histograms and finding percentiles is costly, and several files need the same results. */

/**
 * Returns a function that caches the result of `make` for each object in its first argument, until `versionOf` gives another value for the
 * arguments.
 */
export function memo<Args extends [object, ...unknown[]], Result>(
  make: (...args: Args) => Result,
  versionOf: (...args: Args) => number = () => 0,
): (...args: Args) => Result {
  const known = new WeakMap<object, { readonly version: number; readonly result: Result }>()
  return (...args) => {
    const [version, kept] = [versionOf(...args), known.get(args[0])]
    const result = kept?.version === version ? kept.result : make(...args)
    known.set(args[0], { version, result })
    return result
  }
}
