/** Checks for the private members of libp2p's packages that we use. */

/** Tells whether `value` is an object that has each property of `types`, with the `typeof` that is given there. */
export function hasMembers<T>(value: unknown, types: Readonly<Record<keyof T, string>>): value is T {
  if (typeof value !== 'object' || value === null) return false
  return Object.entries(types).every(([name, type]) => typeof Reflect.get(value, name) === type)
}
