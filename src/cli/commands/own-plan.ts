/** The parts that the plans of `profile` and `load` have in common. Pure. */

import { Document, isMap, visit } from 'yaml'

export type Keys = Readonly<Record<string, unknown>>

/** Its policy lets the living agents clean up, however many are lost. It still waits for a silent one, or a short outage would spoil the run. */
export const CLEANUP: Keys = {
  name: 'cleanup',
  type: 'cleanup',
  remove_folders: true,
  barrier: { type: 'best_effort', wait_for_silent: true },
}

/**
 * Returns a setup stage that fills a raw device with sequential writes, and isn't a result. `end`: the key that ends the stage. `region`:
 * the keys that limit it to a part of the device.
 */
export function deviceFill(
  blockSize: string,
  end: Keys,
  region: Keys = {},
): Keys & { readonly workload: readonly Keys[] } {
  const workload = [{ op: 'write', ...region, block_size: blockSize, pattern: 'sequential', sync: 'end' }]
  return { name: 'fill', type: 'execute', setup: true, ...end, concurrency: 4, workload }
}

/**
 * Returns the YAML of a generated plan with these top-level keys and stages, after a validation stage. `verb`: the name of the command, and
 * of the plan.
 */
export function planText(verb: 'load' | 'profile', keys: Keys, stages: readonly Keys[]): string {
  const plan = { name: verb, made_by: verb, ...keys, stages: [{ name: 'check', type: 'validation' }, ...stages] }
  const document = new Document(plan, { aliasDuplicateObjects: false })

  visit(document, {
    // Below a stage, each mapping has one line.
    Map(_, node, above) {
      node.flow = above.filter(isMap).length > 1
    },
  })

  const head = `# Made by "paceline ${verb}". You can edit this plan, and start it with "paceline run".\n`
  return head + document.toString({ lineWidth: 0 })
}
