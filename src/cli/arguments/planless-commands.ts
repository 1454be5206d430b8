/** Declares `profile`, `check` and `diagnose`, the commands that make their own plan: their flags, rules and help. */

import { z } from 'zod'
import { PROMISES } from '../../work/kinds/table.ts'
import { command } from './command.ts'
import { allow, exitCodes, hostRules, interfaces, lingerNeedsHttp, placementFlags } from './common-flags.ts'
import { count, duration, flag, optional, path, place, repeatable, size, toggle } from './flags.ts'

const runTime = duration.refine((ms) => ms >= 1000 && ms <= 86_400_000, 'must be between 1s and 24h')

/** The rows of a profile, in the order in which they run. */
export const PROFILE_STAGES = [
  'sequential-write',
  'sequential-read',
  'random-write',
  'random-read',
  'latency',
  'sync',
  'small-files',
  'peak-read',
  'peak-iops',
  'peak-write',
] as const

export const profile = command({
  name: 'profile',
  summary: 'measure a folder, a bucket or a raw device in about a minute, without a plan',
  options: {
    target: flag('TARGET', place),
    time: flag('TIME', runTime.prefault('60s'), 'total time for all stages (default: 60s)'),
    size: optional(
      'SIZE',
      size.refine((bytes) => bytes >= 2 ** 22 && bytes <= 2 ** 44, 'must be between 4MiB and 16TiB'),
      'maximum data size per agent (default: 4GiB, at most half the free space; 1GiB for folders on other hosts)',
    ),
    only: optional(
      'STAGE,...',
      path
        .transform((list) => list.split(',').map((name) => name.trim()))
        .pipe(
          z.array(z.enum(PROFILE_STAGES, `must be some of ${PROFILE_STAGES.join(', ')}, with commas between them`)),
        ),
      `run only these stages, after creating the data that they need: ${PROFILE_STAGES.join(', ')}`,
    ),
    concurrency: optional(
      'N',
      count(4096),
      'queue depth of each agent (default: between 1 and 32, depending on the stage); in peak stages, the maximum depth (default: 256)',
    ),
    blockSize: optional(
      'SIZE',
      size.refine((bytes) => bytes >= 1 && bytes <= 2 ** 30, 'must be between 1 byte and 1GiB'),
      'size of each read and write; on object storage, the object size',
    ),
    buffered: toggle('use buffered I/O, as with file://. Writes are synced, and the cache is dropped before reads'),
    allow: allow('for a raw device: also write to it, which destroys its data. Name exactly that device'),
    interfaces: interfaces(),
    ...placementFlags('number of local agents (default: 1) or pods (default: 3)'),
  },
  rules: [lingerNeedsHttp, ...hostRules([])],
  notes: [
    'TARGET is a folder, or a URI such as s3://bucket/prefix. The profile works in a new subfolder, and removes it, also after Ctrl-C.',
    'TARGET may also be a raw device such as /dev/sdb. Without --allow, this command only reads the device. With --size, only the start of the device is used.',
    'A profile is an ordinary plan, saved as plan.yaml in the results. "paceline report --compare" compares two profiles.',
    exitCodes,
  ],
})

export const check = command({
  name: 'check',
  summary: 'test whether locks, creates and renames are safe between hosts, without a plan',
  options: {
    target: flag('TARGET', place),
    other: optional('TARGET', place),
    duration: optional(
      'TIME',
      runTime,
      'total test time (default: 25s, extended up to 60s if a promise needs more test rounds)',
    ),
    promises: optional(
      'LIST',
      path
        .transform((list) => [...new Set(list.split(',').map((name) => name.trim()))])
        .pipe(z.array(z.enum(PROMISES, `must be some of ${PROMISES.join(', ')}, with commas between them`))),
      `test only these promises (guarantees): ${PROMISES.join(', ')} (default: all for this storage)`,
    ),
    oneMount: toggle(
      "check one mount of a network or FUSE file system on one host, although that can't show what is safe between hosts",
    ),
    ...placementFlags('number of local agents or pods (default: 3)'),
  },
  rules: [
    lingerNeedsHttp,
    { given: ['oneMount'], with: ['other'], error: '--one-mount contradicts a second TARGET. Leave one out' },
    ...hostRules([]),
  ],
  notes: [
    'TARGET is a folder, or a URI such as s3://bucket/prefix. A second TARGET is another mount or endpoint of the same storage, such as s3://host2:9000/bucket/prefix.',
    'The check works in a new subfolder, and removes it, also after Ctrl-C. The generated plan is saved as plan.yaml in the results. To test a failover, add "during" to that plan and run it.',
    'Exit codes: 0 no promise is broken; 7 a promise is broken, or one named in --promises couldn\'t be checked; 1 nothing could be checked, or the run failed. Other codes are as for "paceline run".',
  ],
})

export const diagnose = command({
  name: 'diagnose',
  summary: 'find out whether a host, its link, an endpoint or the storage is the limit, without a plan',
  options: {
    target: flag('TARGET', place),
    others: repeatable('TARGET', place, ''),
    time: flag(
      'TIME',
      duration.refine((ms) => ms >= 1000 && ms <= 300_000, 'must be between 1s and 5m').prefault('2s'),
      'duration of each measurement of a host or endpoint (default: 2s)',
    ),
    blockSize: flag(
      'SIZE',
      size
        .refine(
          (bytes) => bytes >= 2 ** 16 && bytes <= 2 ** 26 && bytes % 4096 === 0,
          'must be a multiple of 4KiB between 64KiB and 64MiB',
        )
        .prefault('1MiB'),
      'size of the large reads and writes (default: 1MiB)',
    ),
    concurrency: flag('N', count(1024).prefault('16'), 'queue depth of each agent (default: 16)'),
    interfaces: interfaces(),
    ...placementFlags('number of local agents or pods (default: 3)'),
  },
  rules: [lingerNeedsHttp, ...hostRules([])],
  notes: [
    'TARGET is a folder, or a URI such as s3://gateway1:9000/bucket. Further targets are other mounts or gateways of the same storage.',
    'The diagnosis works in a new subfolder, and removes it, also after Ctrl-C. A diagnosis takes a little over a minute for three hosts and three targets.',
    'Exit codes: 0 the diagnosis completed, whatever it found. Other codes are as for "paceline run".',
  ],
})
