/** Declares `paceline load`: its flags and help, and the flags of other tools that mean the same. `Traits` in flags.ts explains the rows. */

import { ACTIONS_MAX } from '../../work/timed-command.ts'
import { command, type Rule } from './command.ts'
import * as common from './common-flags.ts'
import {
  count,
  duration,
  flag,
  furtherOperands,
  optional,
  peerName,
  place,
  repeatable,
  type SweepableKey,
  sweepable,
  toggle,
  toggleOr,
} from './flags.ts'
import * as values from './load-values.ts'
import { neighbour } from './neighbour.ts'
import { timedCommand } from './timed-command.ts'

const HOUR_MS = 3_600_000
const WEEK_MS = 7 * 24 * HOUR_MS

const NEEDS_THIS_COMMAND = { flag: 'detach', advice: 'This command runs it, so it has to stay' }

/** One row for each operand and flag, in the order of a printed line. */
const options = {
  target: flag('TARGET', place),
  otherTargets: furtherOperands('TARGET...', place, '/'),
  phases: repeatable('PHASE...', values.phase, ''),
  size: sweepable(
    'SIZE,...',
    values.sizes,
    'size of each object or file (default: 1MiB, with the exceptions below), or of the region to use on a device',
    {
      group: 'Usual flags',
      otherNames: ['--obj.size', '--obj-size', '--object-size', '--filesize', '--file-size', '-s'],
      decides: 'measurement',
      planKeys: [{ key: 'object_size' }, { key: 'size', isSettable: true }],
      sweep: { rank: 1, prefix: '' },
    },
  ),
  count: optional(
    'N',
    values.objectCount,
    'total number of objects or files (default: 1000 times the number of agents, with the exceptions below). A put phase keeps creating objects until --duration ends; with --once, it stops after N',
    {
      group: 'Usual flags',
      otherNames: ['--objects', '--nrfiles', '--files', '-n', '-N'],
      decides: 'measurement',
      planKeys: [{ key: 'count' }, { key: 'expected_tasks', with: 'once' }, { key: 'files_per_job', with: 'jobs' }],
    },
  ),
  blockSize: sweepable(
    'SIZE,...',
    values.blockSizes,
    'size of each read, write or range (default: 4KiB if random, else 1MiB); for a put or get of a file, the size of each system call. 4k:70,64k:30 mixes sizes by their share of the operations, and read=4k,write=64k by direction',
    {
      group: 'Usual flags',
      otherNames: ['--bs', '--bssplit', '--blocksize', '--block', '--block_size', '-b'],
      decides: 'measurement',
      planKeys: [{ key: 'block_size' }],
      sweep: { rank: 2, prefix: 'bs' },
    },
  ),
  concurrency: sweepable(
    'N,...',
    values.concurrencies,
    'total queue depth of each agent, equal to --jobs times --depth (default: 16)',
    {
      group: 'Usual flags',
      otherNames: ['--concurrent', '--queue-depth'],
      decides: 'access',
      planKeys: [{ key: 'concurrency' }],
      sweep: { rank: 6, prefix: 'x' },
    },
  ),
  jobs: sweepable(
    'N,...',
    values.depths,
    "jobs per agent for block I/O, like fio's numjobs (default: one per file with direct I/O; buffered I/O isn't divided into jobs). With --jobs but no --count, each job gets its own file, of 1GiB by default",
    {
      group: 'Usual flags',
      decides: 'measurement',
      planKeys: [{ key: 'jobs' }],
      sweep: { rank: 4, prefix: 'jobs' },
    },
  ),
  depth: sweepable(
    'N,...',
    values.depths,
    "queue depth of each job for block I/O, like fio's iodepth (default with --jobs: 1)",
    {
      group: 'Usual flags',
      decides: 'measurement',
      planKeys: [{ key: 'depth' }],
      sweep: { rank: 5, prefix: 'depth' },
    },
  ),
  duration: optional(
    'TIME',
    duration.refine((ms) => ms >= 1 && ms <= WEEK_MS, 'must be between 1ms and 7d'),
    'how long each phase runs (default: 10s, or a minute past the last --during); with --once, its time limit',
    {
      group: 'Usual flags',
      otherNames: ['--runtime', '--time', '--timelimit', '--time_based', '--infloop', '--max-duration'],
      decides: 'measurement',
      planKeys: [{ key: 'duration' }, { key: 'max_duration', with: 'once' }],
    },
  ),
  once: toggle(
    'end each phase after one pass over the objects or blocks; puts create --count objects. Deletes always run this way',
    {
      group: 'Usual flags',
      otherNames: ['--epochs'],
      decides: 'measurement',
      planKeys: [{ key: 'epochs' }],
    },
  ),
  warmup: optional(
    'TIME',
    duration.refine((ms) => ms <= WEEK_MS, 'must be at most 7d'),
    'unmeasured warm-up time before each phase',
    {
      group: 'More about the load',
      otherNames: ['--ramp_time', '--warmup-period'],
      decides: 'measurement',
      needsTimedPhase: true,
      planKeys: [{ key: 'warmup_period' }],
    },
  ),
  ioRate: sweepable(
    'RATE,...',
    values.rates,
    'rate limit per agent, such as 500 (operations per second) or 200MiB/s; operations are evenly spaced (default: no limit)',
    {
      group: 'More about the load',
      otherNames: ['--rate', '--rate_iops', '--rps-limit', '--limitread', '--limitwrite', '--io_rate'],
      decides: 'measurement',
      planKeys: [{ key: 'io_rate', isSettable: true }],
      overridableKeys: ['io_rate.iops', 'io_rate.throughput'],
      sweep: { rank: 7, prefix: '@' },
    },
  ),
  repeat: optional('N', count(100), 'measure this many times', {
    group: 'More about the load',
    otherNames: ['--loops', '--iterations', '-i'],
    decides: 'measurement',
    planKeys: [{ key: 'repeat' }],
  }),
  beside: optional(
    'LOAD',
    neighbour,
    "measure each phase alone, and then beside a neighbour such as 'write --block-size 1m --io-rate 200MiB/s,800MiB/s'. It has one phase, perhaps after its own target, and takes --size, --count, --block-size, --concurrency, --io-rate and --sync",
    { group: 'Around the load', decides: 'measurement', planKeys: [{ key: 'neighbour' }] },
  ),
  beforeEach: optional(
    'TEXT',
    values.shellText,
    'run this shell command on this machine before each measured step and repeat, such as a script that drops caches on the servers. If it fails, the run ends',
    {
      decides: 'measurement',
      excludes: [NEEDS_THIS_COMMAND],
      planKeys: [{ key: 'before', isSettable: true }],
    },
  ),
  during: repeatable(
    "'TIME COMMAND'",
    timedCommand,
    "run this shell command on this machine at that time of each phase and step, as in '10s ./restart.sh'; may be repeated. Errors during such a fault don't fail the run, but a command that fails does",
    ACTIONS_MAX,
    {
      decides: 'measurement',
      excludes: [NEEDS_THIS_COMMAND],
      planKeys: [{ key: 'during', isSettable: true }],
    },
  ),
  sync: toggleOr(
    'end',
    'sync after each file put and each block write; "--sync end" syncs only after the last write, within the measured time',
    {
      group: 'More about the load',
      otherNames: ['--fsync', '--fdatasync'],
      decides: 'measurement',
      overridableKeys: ['sync'],
    },
  ),
  verify: toggle('check that reads return the data that was written', {
    group: 'More about the load',
    otherNames: ['--do_verify'],
    decides: 'measurement',
    overridableKeys: ['verify'],
  }),
  interval: optional(
    'TIME',
    duration.refine((ms) => ms >= 100 && ms <= HOUR_MS, 'must be between 100ms and 1h'),
    'length of a row of the results over time; with this flag, every row is kept (default: 1s, and longer rows in long runs)',
    {
      otherNames: ['--log_avg_msec', '--status-interval', '--liveint', '--analyze.dur'],
      decides: 'measurement',
      overridableKeys: ['perf_log.interval'],
    },
  ),
  data: optional(
    'NAME',
    peerName,
    'keep prepared data in this folder below the target, and reuse data that earlier runs kept there',
    {
      supersedes: [
        { flag: 'existing', why: '--data uses the objects that exist in its set, so it needs no --existing' },
        {
          flag: 'noCleanup',
          why: '--data keeps the prepared objects, and always deletes puts. Leave out --no-cleanup',
        },
      ],
    },
  ),
  deleteData: toggle('delete the data set that --data specifies, and measure nothing', {
    needs: 'data',
  }),
  existing: toggle(
    'use the existing objects of the target and its subfolders. Block writes need --allow, and can only overwrite a device or files that Paceline created earlier',
    {
      group: 'More about the load',
      otherNames: ['--list-existing', '--skip-prepare'],
      decides: 'access',
    },
  ),
  noCleanup: toggle('keep the data, and print the commands that reread it and delete it', {
    group: 'More about the load',
    planKeys: common.CLEANING_KEYS.map((one) => ({ ...one, isSettable: true })),
  }),
  notShared: toggle('the target is separate storage on each host, such as a local disk', {
    otherNames: ['--nosvcshare'],
    planKeys: [{ key: 'distributed.shared_filesystem' }],
  }),
  printPlan: toggle('print the equivalent plan, and run nothing', {
    group: 'More about the load',
    otherNames: ['--dry-run', '--dryrun'],
  }),
  set: common.settings(
    'set any other key of a plan, such as create_bucket=true, part_size=8MiB, checksum=md5, folder=per_lane or expect.p99_below=5ms; may be repeated',
  ),
  allow: common.allow(
    'permit writes to a raw device (destroying its data), or to --existing files; repeat it for each target',
  ),
  ...common.hosts,
  port: common.port,
  agents: sweepable(
    'N,...',
    values.agentCounts,
    'number of agents, or several numbers to compare (default: 1 locally, 3 on Kubernetes). With --hosts, the first N hosts run the load (default: all). With --slurm, it takes the place of --nodes',
    {
      group: 'Other hosts',
      overridableKeys: ['agents'],
      sweep: { rank: 3, prefix: 'agents' },
    },
  ),
  secretFile: common.secretFile,
  envFile: common.envFile,
  endpoint: optional(
    'URL,...',
    values.endpoints,
    'server of object storage, or several S3 gateways as in http://gw[1-4]:9000 (default: from the environment and ~/.aws)',
  ),
  interfaces: common.interfaces({ decides: 'measurement' }),
  ...common.faultAndRestartFlags,
  ...common.launchFlags,
}

/** The key of a flag whose list is a sweep. */
export type ListFlag = SweepableKey<typeof options>

export const load = command({
  name: 'load',
  summary: 'run a load given on the command line, on a folder, a bucket or a raw device',
  options,
  rules: [common.lingerNeedsHttp, ...common.killRules],
  lastRules: [
    // Here, --agents also chooses among hosts.
    ...common.hostRules([]).filter((rule: Rule) => !rule.with?.includes('agents')),
    { given: ['nodes'], with: ['agents'], error: '--nodes: --agents also sets the number of nodes. Leave one out' },
  ],
  intro: [
    'TARGET is a folder (with direct I/O; file:///path uses the page cache), a URI such as s3://bucket/prefix, or a raw device. The load works in a new subfolder, and removes it, also after a failure or Ctrl-C. If the storage refuses that, the last lines say what stays.',
    'Each PHASE is an operation, or a mix such as get:70,put:30. Phases run in order. The operations put, get, stat, list and delete work on whole objects or files. For block I/O, read and write are sequential, and randread and randwrite are random. In a bucket, block reads are ranged gets. Files also support mkdir, rmdir, rename and setattr. Buckets also support copy, tag, versions and multi_delete.',
    'For a sweep, give one or two flags a list of values: each combination is measured. The terminal shows a table, and report.html has charts of the sweep and of the rate and latency over time. "paceline report --compare" draws several runs in one chart.',
  ],
  notes: [
    'If all phases are read, write, randread or randwrite, the default is one 1GiB file or object per agent. If all phases are metadata operations, such as stat, the default --size is 4KiB. Paceline lowers the default --size and --count to keep the data within 2GiB per agent. This cap does not apply to files if you give --jobs without --count.',
    'A phase uses the data that an earlier phase wrote. Missing data is written first, unmeasured. 4k, 1m and 1g are 4KiB, 1MiB and 1GiB; 4KB is 4,000 bytes. Several targets must be of one kind, and flags such as --count apply to each.',
    'S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile in ~/.aws, or --vm-identity. Other hosts do not get your environment: give them these variables with --env-file.',
    'On a raw device, a load with only read phases never writes. By default, a read-only or write-only load uses the whole device. A load that both reads and writes uses the first 1GiB, unless you give --size or --existing.',
    common.exitCodes,
  ],
})

/** Advice on the flags of fio, warp, elbencho and IOR that don't equal one flag of ours. The rest are `otherNames` in the rows. */
const OTHER_FLAGS: Readonly<Record<string, string>> = {
  'the phase randread, with --block-size': '--range --range-size',
  '--jobs for blocks, or else --concurrency': '--numjobs --threads -t',
  '--depth for blocks, or else --concurrency': '--iodepth',
  '--sync end': '--end_fsync -e',
  '--data NAME, or --no-cleanup': '--keep-data --noclear --keep -k',
  '--endpoint for servers of object storage, and --hosts for clients': '--host',
  '--endpoint, with http:// or https://': '--s3endpoints --endpoints --endpoint-url --tls',
  'phases after the target, such as write randread': '--rw --readwrite --read --write --rand --op --only -r -w',
  'a phase with weights, such as randread:70,randwrite:30': '--rwmixread --rwmixwrite --rwmixpct',
  'a phase with weights, such as get:45,stat:30,put:15,delete:10':
    '--get-distrib --stat-distrib --put-distrib --delete-distrib',
  'the first operand: paceline load TARGET': '--bucket --directory --filename --target',
  'a plain path as target for direct I/O, and file:///path for the page cache': '--direct --buffered',
  'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment, or --env-file':
    '--access-key --secret-key --s3key --s3secret',
}

/**
 * Returns what to use in `paceline load` instead of a flag of fio, warp, elbencho or IOR, such as "use --block-size" for --bs. Undefined
 * for a flag that no other tool is known to have.
 */
export function adviceOnOtherFlag(flag: string): string | undefined {
  const same = load.flags.find(({ otherNames }) => otherNames?.includes(flag))
  if (same !== undefined) return `use --${same.name}`

  const [ours] = Object.entries(OTHER_FLAGS).find(([, theirs]) => theirs.split(' ').includes(flag)) ?? []
  return ours && `use ${ours}`
}
