/** Sorts the flags of a command into groups, for the help and the manual. Pure. */

import type { Command, CommandSpec, FlagSpec, Options } from './command-table.ts'
import { GROUP_TITLES, type GroupTitle } from './flags.ts'
import { GUIDES } from './guides.ts'

type Key = { [Name in Command['name']]: keyof Options<Name> }[Command['name']]

export interface FlagGroup {
  readonly title: string
  readonly flags: readonly FlagSpec[]
}

/**
 * The order of the flags whose rows name no group. Commands share most of them, and declare them in different orders.
 * `command.key` is for a flag that means something else in one command.
 */
const GROUPS: { readonly [Title in GroupTitle]?: readonly (Key | `${Command['name']}.${Key}`)[] } = {
  'Parts of the plan': ['prepareOnly', 'skipPrepare', 'noCleanup', 'cleanupRun', 'resume'],
  Traces: ['cacheBlocks', 'replay.blockSize'],
  'What plans may do': ['node.allowExec', 'allowPlan', 'workHere'],
  'Finding peers': ['peer', 'listen', 'wait', 'noMdns', 'noRendezvous'],
  Storage: ['endpoint', 'interfaces', 'envFile', 'vmIdentity', 'set', 'allow', 'buffered', 'insecure', 'proxy'],
  Results: ['label', 'out', 'interval', 'json', 'junit', 'markdown', 'report.join', 'results', 'log'],
  'Live view': ['http', 'httpTokenFile', 'linger', 'metrics'],
  'Other hosts': ['hostsFile', 'ssh', 'port', 'secretFile', 'detach', 'attach'],
  Slurm: ['slurm', 'nodes'],
  Kubernetes: [
    'kubernetes',
    'claim',
    'storageClass',
    'volumeSize',
    'mount',
    'namespace',
    'image',
    'runAs',
    'podTemplate',
  ],
  'Breaking an agent on purpose': ['kill', 'slow', 'freeze', 'cut', 'backAfter'],
}

/**
 * Sorts the flags of a command into the titled groups of its help, and leaves out empty groups. Each flag appears once: in the first group
 * that lists it or that its `group` trait names, otherwise under "Other flags".
 */
export function flagGroupsOf({ name, flags }: CommandSpec): FlagGroup[] {
  const listed: { readonly [Title in GroupTitle]?: readonly string[] } = {
    'Usual flags': GUIDES[name].usual,
    ...GROUPS,
    'Other flags': flags.map(({ key }) => key),
  }

  let rest = flags
  const groups: FlagGroup[] = []
  for (const title of GROUP_TITLES) {
    const ofRows = rest.filter(({ group }) => group === title).map(({ key }) => key)
    const keys = new Set([...ofRows, ...(listed[title] ?? [])])
    const own = [...keys].flatMap((wanted) => rest.filter(({ key }) => wanted === key || wanted === `${name}.${key}`))
    rest = rest.filter((flag) => !own.includes(flag))
    if (own.length > 0) groups.push({ title, flags: own })
  }
  return groups
}
