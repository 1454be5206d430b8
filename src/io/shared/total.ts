/** Adds up numbers, or one number of each item. */
export function total<Item>(items: readonly Item[], of: (item: Item) => number = Number): number {
  return items.reduce((sum, item) => sum + of(item), 0)
}
