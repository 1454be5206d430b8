/** Compares every field of a released summary with today's. */

export interface Difference {
  /** Such as `stages[read].ops[get].count`. */
  readonly path: string
  /** Undefined for an item that only the other list has. */
  readonly released: unknown
  readonly today: unknown
}

/** These fields tell the items of a list apart, so that one more item doesn't shift all others. */
const NAMING = ['stage', 'name', 'op']

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}

function labelOf(item: unknown): string {
  if (!isObject(item)) return String(item)
  return NAMING.flatMap((key) => item[key] || []).join(' ') || String(item.code ?? '')
}

/** The second item with the label `get` is `get#2`. */
function labelled(list: readonly unknown[]): Map<string, unknown> {
  const groups = [...Map.groupBy(list, labelOf)]
  return new Map(
    groups.flatMap(([label, own]) => own.map((item, at) => [at === 0 ? label : `${label}#${at + 1}`, item])),
  )
}

function inLists(released: readonly unknown[], today: readonly unknown[], path: string): Difference[] {
  const before = labelled(released)
  const now = labelled(today)
  const labels = new Set([...before.keys(), ...now.keys()])
  const found = [...labels].flatMap((label) => differences(before.get(label), now.get(label), `${path}[${label}]`))

  const orderBefore = [...before.keys()].filter((label) => now.has(label)).join()
  const orderNow = [...now.keys()].filter((label) => before.has(label)).join()
  return [...found, ...differences(orderBefore, orderNow, `${path}.order`)]
}

/** A field that the release didn't have is no difference, but a new item in one of its lists is. */
export function differences(released: unknown, today: unknown, path = ''): Difference[] {
  if (Array.isArray(released) && Array.isArray(today)) return inLists(released, today, path)
  if (!isObject(released) || !isObject(today)) return released === today ? [] : [{ path, released, today }]

  return Object.entries(released).flatMap(([key, value]) =>
    differences(value, today[key], path === '' ? key : `${path}.${key}`),
  )
}
