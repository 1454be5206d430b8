/** Remembers what a pure function returns for each object, for as long as that object lives. */

/** Returns `compute` with a cache, which keeps the result for each object as long as that object lives. `compute` must be pure. */
export function oncePer<Key extends object, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const known = new WeakMap<Key, Value>()
  return (key) => {
    const found = known.get(key)
    if (found !== undefined) return found

    const value = compute(key)
    known.set(key, value)
    return value
  }
}
