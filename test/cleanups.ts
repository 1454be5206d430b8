/** What a test has to undo when it ends. */

const cleanups: (() => unknown)[] = []

export function onCleanup(cleanup: () => unknown): void {
  cleanups.push(cleanup)
}

export async function cleanUp(): Promise<void> {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
}
