/** Runs the command of a custom stage. */

import type { CustomWork } from '../../../work/types.ts'
import { runCommand } from '../../engine/commands/run-command.ts'
import type { Runner } from '../../engine/plan/runtime.ts'

export const custom: Runner<CustomWork> = {
  // A user who allows commands allows all that they do.
  losses: () => [],
  // The command may be the one that mounts the volume.
  mountWaitMs: () => null,
  async run(work, { context, runtime, gate }) {
    // A command may mount or copy data, so later stages are checked again.
    runtime.harmless.clear()
    return await runCommand(work, context, runtime.containment, await gate.start())
  },
}
