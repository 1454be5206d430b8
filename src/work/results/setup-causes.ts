/** The causes that say how the setup of a host or a storage has changed a load. They are a part of the table in causes.ts. Pure. */

import type { CauseRows } from './cause-row.ts'

export const SETUP_CAUSES = {
  VERSIONS_PREVENT_WARMUP: {
    severity: 'note',
    text: 'The bucket may keep old versions, which a warm-up would add to. So the time of the warm-up was measured too, and the rate may be too low',
    advice: 'To leave out the ramp-up, use a bucket without versions',
  },
  PREPARE_NOT_SYNCED: {
    severity: 'warning',
    shown: 'for_run',
    text: "The prepared files were not synced, because Node's permission model forbids that. Writing them back may slow down the next stage",
    advice: 'Start Node with --allow-addons, or without --permission',
  },
  RESULTS_ON_TESTED_DISK: {
    severity: 'warning',
    text: "Paceline's own results are on the storage under test, so their syncs may have caused the pause",
    advice: 'Put --out and TMPDIR on another disk',
  },
  ROWS_NOT_KEPT: {
    severity: 'warning',
    when: 'An agent could not write all rows of `perf_log.interval` to its disk: {reason}',
    text: 'Some rows of perf_log.interval could not be written: {reason}. The charts and logs have longer rows for that time; the totals are complete',
    advice: "Make room for the agent's result folder, or choose a longer interval",
  },
  LOG_NOT_WRITTEN: {
    severity: 'warning',
    shown: 'for_run',
    text: "The agent's log lacks lines, because it could not be written: {reason}. The figures are complete",
  },
  DEVICE_TAKEN_AS_SHARED: {
    severity: 'note',
    text: '{device} is taken to be one device on several hosts, because it has the same {evidence} there. So the agents divide its blocks',
    advice: 'If each host has its own disk, such as a clone, set distributed.shared_filesystem: false',
    merge: { same: ['device'], total: (all) => ({ ...all[0] }) },
  },
  DEVICE_NOT_SHARED: {
    severity: 'note',
    text: "{device} isn't known to be the same device on all hosts, so each host with its own uses all of its blocks",
    advice: 'If the hosts do share it, set distributed.shared_filesystem: true',
    merge: { same: ['device'], total: (all) => ({ ...all[0] }) },
  },
} as const satisfies CauseRows
