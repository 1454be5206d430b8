/** Every sentence that names a bottleneck, or advises another depth, rate, or number of jobs or agents, with its tests. See README.md. */

/** A test: its file below test/ (without `.test.ts`, if it ends so), and words of its name or of its row in a table. */
export type Proof = readonly [file: string, words: string]

export interface Explanation {
  /** A file below src/, and words of the sentence that stand on one line there. A sentence that is put together may have several. */
  readonly sentence: readonly [file: string, ...words: string[]]
  /** The cause is planted, and the sentence appears. */
  readonly planted: Proof
  /** The figures look alike, but have another cause. The sentence stays silent. */
  readonly lookAlike: Proof
  /** For each piece of advice: a real run in which the advised change helps. */
  readonly taken?: readonly Proof[]
}

const WORDS = 'criteria/causes/bottlenecks.ts'
const OF_CLIENTS = 'criteria/causes/client.ts'
const OF_HOSTS = 'criteria/causes/hosts.ts'
const LINES = 'report/finding/words.ts'
/** Not a suite itself: findings.medium.test.ts runs each of its families. */
const GENERATED = 'explanations/planted.ts'

export const CATALOGUE: readonly Explanation[] = [
  // The finding
  {
    sentence: [WORDS, 'For more, raise'],
    planted: [GENERATED, 'a fixed rate'],
    lookAlike: [GENERATED, 'a missed rate, because of a core'],
    taken: [['explanations/sweeps.timed', 'are advised on a storage with free slots, and then reach more']],
  },
  {
    sentence: [WORDS, 'so that no operation queues'],
    planted: ['explanations/fixed-rates.long', 'gets that queue behind a slow one'],
    lookAlike: ['explanations/figures.medium', 'only gives its figures beside'],
    taken: [['explanations/fixed-rates.long', 'gets that queue behind a slow one']],
  },
  {
    sentence: [WORDS, "If that doesn't help, lower"],
    planted: ['explanations/fixed-rates.long', 'is reached with more lanes, if they were too few'],
    lookAlike: ['explanations/figures.medium', 'only gives its figures beside'],
    taken: [
      ['explanations/fixed-rates.long', 'is reached with more lanes, if they were too few'],
      ['explanations/fixed-rates.long', 'reaches a lower one'],
      ['explanations/folders.long', 'reach it with more depth or more jobs'],
    ],
  },
  {
    sentence: [WORDS, 'lower the depth or the rate'],
    planted: ['explanations/fixed-rates.long', 'stops at a lower concurrency or rate'],
    lookAlike: ['explanations/fixed-rates.long', 'one that queues or denies requests'],
    taken: [['explanations/fixed-rates.long', 'stops at a lower concurrency or rate']],
  },
  {
    sentence: [OF_CLIENTS, 'Use more hosts, or stop other programs', 'Raise the CPU limit', 'Allow more of them'],
    planted: [GENERATED, "the clients' CPUs"],
    lookAlike: [GENERATED, 'busy parts with room, and few slots'],
    taken: [
      ['explanations/client.long', 'saturated CPUs are relieved by more hosts'],
      ['explanations/client.long', 'an agent with a quota'],
      ['explanations/client.long', 'an agent on one of eight CPUs'],
    ],
  },
  {
    sentence: [OF_CLIENTS, 'a busy thread of', 'Use more jobs or agents'],
    planted: [GENERATED, "the clients' threads"],
    lookAlike: ['explanations/client.long', 'a storage with the same rate and latency'],
    taken: [
      ['explanations/client.long', 'is relieved by more threads'],
      ['explanations/client.long', 'is relieved by more agents'],
      ['explanations/jobs.long', 'more jobs keep more in flight'],
    ],
  },
  {
    sentence: [OF_HOSTS, 'Use more hosts or faster links'],
    planted: [GENERATED, "the clients' links"],
    lookAlike: [GENERATED, 'busy parts with room, and few slots'],
    taken: [['hosts/findings.alone', 'and a faster one helps']],
  },
  {
    sentence: [WORDS, 'the rate still grew with', 'Use more agents'],
    planted: [GENERATED, 'too little depth'],
    lookAlike: [GENERATED, 'slots that fill between the last two steps'],
    taken: [
      ['explanations/sweeps.timed', 'are advised on a storage with free slots, and then reach more'],
      ['explanations/peaks.long', 'of a profile rises with --concurrency'],
    ],
  },
  {
    sentence: [LINES, 'Raise concurrency'],
    planted: [GENERATED, 'too little depth'],
    lookAlike: [GENERATED, 'slots that fill between the last two steps'],
    taken: [['explanations/sweeps.timed', 'are advised on a storage with free slots, and then reach more']],
  },
  {
    sentence: [LINES, 'Most of the time'],
    planted: ['explanations/long-steps', 'names the step that took most of the time'],
    lookAlike: ['explanations/long-steps', 'says nothing'],
  },
  {
    sentence: [OF_HOSTS, 'a slow host', 'a slow endpoint'],
    planted: [GENERATED, 'a slow host'],
    lookAlike: [GENERATED, 'a slow client, because it gets less of a full link'],
  },
  {
    sentence: [WORDS, 'depth or more clients'],
    planted: [GENERATED, "a server's link"],
    lookAlike: [GENERATED, 'a fixed rate that nearly fills a server'],
    taken: [['hosts/findings.alone', "more depth or more clients don't help"]],
  },
  {
    sentence: [WORDS, 'the storage, or the network to it'],
    planted: [GENERATED, 'the storage as a whole'],
    lookAlike: [GENERATED, 'busy parts with room, and too little depth'],
    taken: [['explanations/sweeps.timed', "says that more depth won't help, and it doesn't"]],
  },
  {
    sentence: [WORDS, 'A step with more depth would tell', 'A sweep would tell'],
    planted: [GENERATED, 'one step with few slots'],
    lookAlike: [GENERATED, 'the storage as a whole'],
    taken: [['explanations/sweeps.timed', "says that more depth won't help, and it doesn't"]],
  },
  {
    sentence: [LINES, 'delivered the rest'],
    planted: ['report/machines/rows', 'reads that no disk delivered'],
    lookAlike: ['report/machines/rows', 'blame no cache for data with'],
  },

  // Loads at a fixed rate
  {
    sentence: ['work/results/causes.ts', 'queued in the client'],
    planted: ['explanations/fixed-rates.long', 'gets that queue behind a slow one'],
    lookAlike: ['explanations/fixed-rates.long', 'slow answers are no queue in the client'],
    taken: [['explanations/fixed-rates.long', 'gets that queue behind a slow one']],
  },
  {
    sentence: ['work/inventory/foresight.ts', 'or lower the rate or the duration'],
    planted: ['explanations/fixed-rates.long', 'deletes that would run out of objects'],
    lookAlike: ['plan/object-faults', 'duration: 60s, io_rate: 9'],
    taken: [['explanations/fixed-rates.long', 'deletes that would run out of objects']],
  },

  // The client
  {
    sentence: ['work/results/causes.ts', 'not the storage: a thread was busy'],
    planted: ['io/engine/meters/thread-limits', 'one busy thread is the limit'],
    lookAlike: ['io/engine/meters/thread-limits', 'a thread with time to wait for the storage is no limit'],
  },
  {
    sentence: ['work/results/causes.ts', "not the storage: a lane's thread was busy"],
    planted: ['io/engine/meters/thread-limits', 'one busy thread is the limit'],
    lookAlike: ['io/engine/meters/thread-limits', 'or if all CPUs were saturated'],
  },
  {
    sentence: ['work/results/causes.ts', 'not the storage: lanes spent only'],
    planted: ['io/engine/measuring.timed', 'name a slow engine'],
    lookAlike: ['io/engine/measuring.timed', 'call lanes idle that wait for the last slow answer'],
  },
  {
    sentence: ['work/kinds/fio/data.ts', 'fio was the limit'],
    planted: ['explanations/figures.medium', 'a busy thread of fio'],
    lookAlike: ['explanations/figures.medium', 'a busy thread of fio'],
  },
  {
    sentence: ['work/results/causes.ts', 'held up other lanes'],
    planted: ['io/native/lanes.c', 'test_no_more_threads'],
    lookAlike: ['io/native/lanes.c', 'test_no_more_threads'],
  },
  {
    sentence: ['work/results/causes.ts', 'Some lanes were starved'],
    planted: ['explanations/figures.medium', 'a lane with few operations is starved'],
    lookAlike: ['explanations/figures.medium', 'a lane with few operations is starved'],
  },
  {
    sentence: ['work/results/causes.ts', 'Client CPU was saturated; the storage'],
    planted: ['io/system/cpu-room', 'are saturated if its one CPU of 64 is'],
    lookAlike: ['io/system/cpu-room', 'are idle while they wait for the storage'],
  },
  {
    sentence: ['work/results/causes.ts', 'mostly the page cache was measured'],
    planted: ['explanations/figures.medium', 'saturated CPUs are put down to the page cache'],
    lookAlike: ['explanations/figures.medium', 'saturated CPUs are put down to the page cache'],
  },
  {
    sentence: ['work/results/causes.ts', 'A CPU quota held the client back'],
    planted: ['io/system/cpu-room', 'of version 1'],
    lookAlike: ['io/system/cpu-room', 'that was only used up before the stage'],
  },
  {
    sentence: ['work/results/causes.ts', 'suspended or starved of CPU'],
    planted: ['io/engine/measuring.timed', 'name an agent that was stalled'],
    lookAlike: ['io/engine/measuring.timed', 'are empty if lanes were busy with the storage'],
  },
  {
    sentence: ['criteria/causes/limits.ts', 'suspended or starved of CPU'],
    planted: ['results/timeline/storage-pauses', 'after a stall of 8 s'],
    lookAlike: ['results/timeline/storage-pauses', 'if some gets still fail for 6 s'],
  },
  {
    sentence: [OF_CLIENTS, 'suspended or starved of CPU'],
    planted: ['io/engine/measuring.timed', 'name an agent that was stalled'],
    lookAlike: ['io/engine/measuring.timed', 'are empty if lanes were busy with the storage'],
  },
  {
    sentence: [OF_CLIENTS, 'held the client back for'],
    planted: ['explanations/client.long', 'an agent with a quota'],
    lookAlike: ['explanations/client.long', 'a storage with the same rate and latency'],
    taken: [['explanations/client.long', 'an agent with a quota']],
  },
  {
    sentence: [OF_CLIENTS, "The client's CPUs were saturated"],
    planted: ['explanations/client.long', 'saturated CPUs are relieved by more hosts'],
    lookAlike: ['results/checks/evidence', 'a fixed rate on a saturated host'],
    taken: [['explanations/client.long', 'saturated CPUs are relieved by more hosts']],
  },
  {
    sentence: [OF_CLIENTS, 'had no time to spare there'],
    planted: ['explanations/client.long', 'an agent on one of eight CPUs'],
    lookAlike: ['explanations/client.long', 'a storage with the same rate and latency'],
    taken: [['explanations/client.long', 'an agent on one of eight CPUs']],
  },
  {
    sentence: [OF_CLIENTS, "The client's lanes spent only"],
    planted: ['explanations/figures.medium', 'idle lanes are told as a limit of the client'],
    lookAlike: ['explanations/figures.medium', 'idle lanes are told as a limit of the client'],
  },
  {
    sentence: [OF_CLIENTS, 'A thread of the client was busy', 'so the storage may be faster'],
    planted: ['explanations/client.long', 'is relieved by more threads'],
    lookAlike: ['explanations/client.long', 'a storage with the same rate and latency'],
  },
  {
    sentence: ['work/results/depth-causes.ts', 'a longer stage may be faster'],
    planted: ['explanations/client.long', 'lanes that ran out of work early'],
    lookAlike: ['io/engine/measuring.timed', 'blame the client only for the time in which lanes had work'],
    taken: [['explanations/client.long', 'lanes that ran out of work early']],
  },
  {
    sentence: [OF_HOSTS, 'The link of {agents} was full'],
    planted: ['results/checks/hosts/links-and-endpoints', 'is named if the load fills it'],
    lookAlike: ['results/checks/hosts/links-and-endpoints', 'or if other programs fill it'],
  },

  // Other kinds of stages
  {
    sentence: ['criteria/kinds/accelerators/findings.ts', 'waited too long for data', 'the reads were too slow for'],
    planted: ['explanations/client.long', 'accelerators that lack lanes'],
    lookAlike: ['explanations/client.long', 'accelerators that lack lanes'],
  },
  {
    sentence: ['io/kinds/consistency/score.ts', 'A race needs a second agent'],
    planted: ['explanations/folders.long', 'a consistency test of one agent has races'],
    lookAlike: ['plan/kinds/consistency', 'the storage refuses locks'],
    taken: [['explanations/folders.long', 'a consistency test of one agent has races']],
  },

  // Diagnoses
  {
    sentence: [OF_CLIENTS, 'the CPU quota of'],
    planted: ['explanations/figures.medium', 'the CPU quota of'],
    lookAlike: ['explanations/figures.medium', 'the CPU quota of'],
  },
  {
    sentence: [OF_CLIENTS, 'the CPUs of'],
    planted: ['explanations/figures.medium', 'the CPUs of'],
    lookAlike: ['explanations/figures.medium', 'the CPUs of'],
  },
  {
    sentence: [OF_HOSTS, 'is full with'],
    planted: ['explanations/figures.medium', 'is full with'],
    lookAlike: ['explanations/figures.medium', 'is full with'],
  },
  {
    sentence: [WORDS, 'Check its cable'],
    planted: ['explanations/figures.medium', 'Check its cable'],
    lookAlike: ['explanations/figures.medium', 'Check its cable'],
  },
  {
    sentence: [WORDS, 'although it has CPU time to spare'],
    planted: ['explanations/figures.medium', 'although it has CPU time to spare'],
    lookAlike: ['explanations/figures.medium', 'although it has CPU time to spare'],
  },
  {
    sentence: [OF_HOSTS, 'times as slow as the other endpoints'],
    planted: ['explanations/figures.medium', 'times as slow as the other endpoints'],
    lookAlike: ['explanations/figures.medium', 'times as slow as the other endpoints'],
  },
  {
    sentence: [OF_HOSTS, 'its other endpoints are fine'],
    planted: ['explanations/figures.medium', 'its other endpoints are fine'],
    lookAlike: ['explanations/figures.medium', 'its other endpoints are fine'],
  },
  {
    sentence: [WORDS, 'the load of its servers, disks and uplinks'],
    planted: ['explanations/figures.medium', 'the load of its servers, disks and uplinks'],
    lookAlike: ['explanations/figures.medium', 'the load of its servers, disks and uplinks'],
  },
  {
    sentence: [WORDS, 'share the link of one machine'],
    planted: ['explanations/figures.medium', 'share the link of one machine'],
    lookAlike: ['explanations/figures.medium', 'share the link of one machine'],
  },
  {
    sentence: [WORDS, 'may have been short of CPU time'],
    planted: ['explanations/figures.medium', 'may have been short of CPU time'],
    lookAlike: ['explanations/figures.medium', 'may have been short of CPU time'],
  },
  {
    sentence: [WORDS, 'Add hosts or raise --concurrency'],
    planted: ['explanations/figures.medium', 'Add hosts or raise --concurrency'],
    lookAlike: ['explanations/figures.medium', 'Add hosts or raise --concurrency'],
    taken: [['explanations/peaks.long', 'whose rates add up gets more']],
  },
  {
    sentence: [WORDS, 'may be close to its limit'],
    planted: ['explanations/figures.medium', 'may be close to its limit'],
    lookAlike: ['explanations/figures.medium', 'may be close to its limit'],
    taken: [['explanations/peaks.long', 'that is unsure finds the limit']],
  },
  {
    sentence: [WORDS, 'with three or more --hosts'],
    planted: ['explanations/figures.medium', 'with three or more --hosts'],
    lookAlike: ['explanations/figures.medium', 'with three or more --hosts'],
    taken: [['explanations/peaks.long', 'that is unsure finds the limit']],
  },
  {
    sentence: [WORDS, 'with three or more hosts'],
    planted: ['explanations/figures.medium', 'with three or more hosts'],
    lookAlike: ['explanations/figures.medium', 'with three or more hosts'],
  },
  {
    sentence: [WORDS, 'with a third host'],
    planted: ['explanations/figures.medium', 'with a third host'],
    lookAlike: ['explanations/figures.medium', 'with a third host'],
    taken: [['hosts/diagnose.alone', 'the advised third host can']],
  },
  {
    sentence: [WORDS, 'with one agent on each host'],
    planted: ['explanations/figures.medium', 'with one agent on each host'],
    lookAlike: ['explanations/figures.medium', 'with one agent on each host'],
  },
  {
    sentence: [WORDS, 'more of the faster hosts'],
    planted: ['explanations/figures.medium', 'more of the faster hosts'],
    lookAlike: ['explanations/figures.medium', 'more of the faster hosts'],
  },
  {
    sentence: [WORDS, 'these and a few healthy hosts'],
    planted: ['explanations/figures.medium', 'these and a few healthy hosts'],
    lookAlike: ['explanations/figures.medium', 'these and a few healthy hosts'],
  },

  // Jobs
  {
    sentence: ['work/results/depth-causes.ts', 'the depth was not reached'],
    planted: ['io/engine/meters/job-depth', 'blames the jobs if lanes with work wait'],
    lookAlike: ['explanations/jobs.long', 'more jobs are not advised if the lanes of a job only wait'],
    taken: [['explanations/jobs.long', 'more jobs keep more in flight']],
  },
  {
    sentence: ['work/results/depth-causes.ts', 'the slowest file was'],
    planted: ['explanations/jobs.long', 'one slow file among four is named'],
    lookAlike: ['explanations/jobs.long', 'a job that has more files than the others is not called slow'],
  },
  {
    sentence: ['work/results/depth-causes.ts', 'could use neither Linux AIO nor io_uring'],
    planted: ['explanations/jobs.long', 'an agent without its C module says that it lacks AIO'],
    lookAlike: ['explanations/jobs.long', 'but not at a depth of 1'],
  },
  {
    sentence: ['work/results/depth-causes.ts', 'it gets this depth with direct I/O'],
    planted: ['explanations/jobs.long', 'buffered I/O gets a note on the page cache'],
    lookAlike: ['explanations/jobs.long', 'direct I/O gives the storage the depth of the line'],
    taken: [['explanations/jobs.long', 'direct I/O gives the storage the depth of the line']],
  },

  // Sweeps and comparisons
  {
    sentence: ['criteria/causes/limits.ts', "' at least'"],
    planted: ['results/figures/curves', 'gives a lower bound if it was cut short'],
    lookAlike: ['results/figures/curves', 'has its answer if it needed all of its steps'],
    taken: [['explanations/sweeps.timed', 'and a higher step reaches more']],
  },
  {
    sentence: ['criteria/causes/limits.ts', 'The limit may be higher'],
    planted: ['results/figures/curves', 'says so if a wide gap remains'],
    lookAlike: ['results/figures/curves', 'has its answer if it needed all of its steps'],
  },
  {
    sentence: ['report/compare/sentence/first-sentence.ts', 'gives the former load', 'restores it'],
    planted: ['report/compare/sentence', 'names the flag for the former load'],
    lookAlike: ['report/compare/sentence', 'names no flag for the former load'],
    taken: [['explanations/sweeps.timed', 'gives a line the load of an older release']],
  },
  {
    sentence: ['criteria/causes/limits.ts', 'so a pause may have gone unseen. Use a higher rate'],
    planted: ['results/timeline/possible-pauses', 'an outage may hide between two operations of a slow load'],
    lookAlike: [
      'results/timeline/possible-pauses',
      'the time in which the agent stood still only raises the upper bound',
    ],
  },
]

/** Texts with the same words that explain no measurement: help, and the refusals of a command that can't start. */
export const NO_EXPLANATIONS: readonly Explanation['sentence'][] = [
  ['barrier/ending-words.ts', 'use fewer agents or a shorter stage'],
  ['barrier/plan/submission.ts', 'or start fewer agents on one host'],
  ['cli/arguments/planless-commands.ts', 'find out whether a host'],
  ['cli/commands/load/several-targets.ts', 'Name it once'],
  ['cli/commands/load/site.ts', 'Each host has one agent'],
  ['cli/launch/kubernetes/pod-start.ts', 'or use fewer --agents'],
  ['cli/launch/remote/limits.ts', 'or use fewer hosts'],
  ['plan/describe.ts', 'to get the bound for a smaller host'],
  ['plan/kinds/execute/jobs.ts', "jobs can't share"],
  ['plan/cuts.ts', 'Raise the rate or the duration'],
  ['plan/kinds/execute/jobs.ts', 'so some jobs would get a lower depth'],
  ['plan/kinds/keys.ts', 'Which step of a concurrency sweep'],
  ['plan/wanted.ts', 'or remove the higher steps'],
  ['shared/system/process-limits.ts', 'fails with more lanes'],
  ['work/lanes/file-lanes-limit.ts', 'Lower concurrency or depth to'],
]
