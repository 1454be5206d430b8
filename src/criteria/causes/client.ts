/** Causes about whether the client had CPU time to spare. Pure. */

import { type CauseRows, fillIn } from '../../work/results/cause-row.ts'
import { IO_CAUSES } from '../../work/results/causes.ts'
import { ALONE } from './bottlenecks.ts'
import { rowsAbout } from './cause.ts'

const client = rowsAbout('client_had_room')

function roomUnknown<Why extends string>(why: Why, advice: string) {
  const text = `It is unknown whether the client had CPU time to spare, because ${why}` as const
  return { ...client.unchecked, direction: 'none', text, advice } as const
}

const FASTER = 'so the storage may be faster than these results'

function ofThreads(what: string) {
  const text = (values: { percent: number; threads?: number; cpus?: number; useful?: number }): string =>
    fillIn(`${what}, ${FASTER}`, values)
  return { ...client.broken, direction: 'worse', when: what, text } as const
}

function ofCpus(sign: string, what: string, advice: string) {
  const measured = `It ${ALONE}`
  return { finding: { code: 'client_cpu', sign }, diagnosis: 'host', peak: 'client', what, measured, advice } as const
}

export const CLIENT_CAUSES = {
  NO_OPERATION_WAITED: {
    ...client.held,
    when: 'The client reached its fixed rate, and no operation started more than {ms} ms late',
    text: 'The client reached its fixed rate, and no operation waited more than {ms} ms',
  },
  CPU_TO_SPARE: { ...client.held, text: 'The client had CPU time to spare: its CPUs were {percent} % busy' },
  CLIENT_THROTTLED: {
    ...client.broken,
    direction: 'worse',
    when: 'A CPU quota held the client back',
    text: ({ quota, percent }: { quota: number | undefined; percent: number }) =>
      `${quota === undefined ? 'A CPU quota' : `A quota of ${quota} CPU`} held the client back for ${percent} % of the time, ${FASTER}`,
    bottleneck: ofCpus(
      'quota',
      'the CPU quota of {clients}{quota}',
      'Raise the CPU limit of the pod, container or service',
    ),
  },
  CLIENT_SATURATED: {
    ...client.broken,
    direction: 'worse',
    when: "The client's CPUs were saturated",
    text: `The client's CPUs were saturated, ${FASTER}`,
    bottleneck: ofCpus('busy', 'the CPUs of {clients}', 'Use more hosts, or stop other programs'),
  },
  CLIENT_CONFINED: {
    ...client.broken,
    direction: 'worse',
    when: "The client may use only {cpus} of the host's {hostCpus} CPUs, and saturated them",
    text: `The client may use only {cpus} of {hostCpus:CPU}, and had no time to spare there, ${FASTER}`,
    bottleneck: ofCpus('pinned', 'the CPUs of {clients}', 'Allow more of them (taskset, cpuset, --cpus-per-task)'),
  },
  CLIENT_LANES_IDLE: ofThreads("The client's lanes spent only {percent} % of their time in operations"),
  CLIENT_THREAD_BUSY: {
    ...ofThreads('A thread of the client was busy for {percent} % of the time'),
    bottleneck: {
      finding: { code: 'client_thread' },
      peak: 'client',
      what: 'a busy thread of {clients}',
      // `spreadOver`: what brings more threads.
      advice: ({ spreadOver }) => {
        if (spreadOver === 'threads') return 'Raise {threads}'
        return spreadOver === 'jobs' ? 'Use more jobs or agents' : 'Use more agents'
      },
    },
  },
  // Only an acceptance record has it.
  LOAD_MAY_BE_LIGHTER: {
    ...client.broken,
    direction: 'either',
    when: 'A busy client may have generated less load than planned (only in acceptance records)',
    text: 'Without a fixed rate, a busy client with several lanes may make less load than planned, so this figure may also be too good',
  },
  ROOM_NOT_REPORTED: {
    ...roomUnknown(
      'these results come from a command or an older release, and lack its CPU limits',
      'Measure again with a workload',
    ),
    when: "Results of custom commands and of older Paceline versions don't show whether the client was saturated",
  },
  TOO_SHORT_FOR_CPU: {
    ...roomUnknown('the stage took less than {seconds} s', 'Make it longer'),
    when: 'The stage took less than {seconds} s',
  },
  CPU_UNREADABLE: {
    ...roomUnknown("the agent can't read /proc/stat", 'Run it on Linux, and on Deno with -A'),
    when: "The agent can't read /proc/stat",
  },
  QUOTA_UNREADABLE: {
    ...roomUnknown("the agent can't read the CPU quota of its control group", 'Mount /sys/fs/cgroup'),
    when: "The agent can't read its cgroup's CPU quota",
  },
  THREADS_UNSEEN: {
    ...roomUnknown("the agent's runtime doesn't say how busy its threads are", 'Run it on Node or a newer Deno'),
    when: "The agent's runtime doesn't report how busy its threads are",
  },

  // An agent's own sentence says "this agent".
  STALLED: { ...IO_CAUSES.STALLED, text: '{agents} {was} stalled for {seconds} s (suspended or starved of CPU)' },
} as const satisfies CauseRows
