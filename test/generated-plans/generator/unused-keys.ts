/** The keys of plans that the generator leaves out, and why. `stage` stands for each type of stage. */

export interface UnusedKeys {
  readonly reason: string
  /** By the mapping that has them, with spaces between the keys. */
  readonly keys: Readonly<Record<string, string>>
}

export const UNUSED_KEYS: readonly UnusedKeys[] = [
  {
    reason: 'They name, record or judge results, and change no request.',
    keys: {
      plan: 'name made_by source perf_log op_log op_log_path',
      stage: 'requirement completion sweep',
      execute: 'expect',
    },
  },
  {
    reason: 'They change how a request is sent, but not its object.',
    keys: {
      plan: 'checksum part_size part_concurrency storage_class tags headers credentials addressing encryption kms_key_id',
      workload: 'storage_class headers',
    },
  },
  {
    reason: 'They are defaults for keys that the generator writes into stages.',
    keys: { plan: 'duration workload io_rate threads', agents: 'threads' },
  },
  {
    reason: 'They belong to a plan without stages, which is short for one with stages.',
    keys: {
      plan: 'jobs depth files_per_job shift cache steps stop_when answer repeat expect epochs max_duration expected_tasks versioned_tasks requirement',
      'plan.prepare': 'cleanup cleanup_only',
      prepare: 'cleanup cleanup_only',
    },
  },
  {
    reason: 'They are other ways to write something that is generated.',
    keys: {
      plan: 'agent_names left_behind',
      'plan.prepare': 'file_size fill dedup_factor compress_factor',
      distributed: 'stages barrier_sync',
      stage: 'order barrier',
      hybrid: 'duration',
      ensure_objects: 'size_distribution object_size',
      workload: 'size_distribution object_size',
    },
  },
  {
    reason: 'They have no effect on healthy storage that answers at once.',
    keys: {
      plan: 'check_puts optional timeout_secs op_timeout op_timeout_secs error_handling',
      stage: 'optional timeout_secs',
      'plan.prepare': 'post_prepare_delay',
      prepare: 'post_prepare_delay',
      workload: 'recursive',
    },
  },
  {
    reason: 'It leaves files out, and the oracle expects all. test/io/lanes/jobs.long.test.ts has it.',
    keys: { execute: 'files_per_job', hybrid: 'files_per_job' },
  },
  {
    reason: 'They are about the data of earlier runs. test/e2e/load-data.test.ts has them.',
    keys: {
      plan: 'only_own_files',
      prepare: 'keep',
      cleanup: 'data_sets',
      execute: 'only_own_files',
      hybrid: 'only_own_files',
    },
  },
  {
    reason: 'It only changes the rows and the verdict. The generated lines of test/lines have it.',
    keys: { workload: 'neighbour' },
  },
  {
    reason: 'It needs hosts with several network cards. test/hosts/interfaces.test.ts has it.',
    keys: { plan: 'interfaces', agents: 'interfaces' },
  },
  {
    reason: 'They say how agents are started.',
    keys: { distributed: 'agent_ready_timeout ssh', agents: 'address' },
  },
  {
    reason: 'They are about commands. Plans have custom stages instead.',
    keys: { plan: 'before during', stage: 'during', prepare: 'steps', cleanup: 'steps', agents: 'env' },
  },
  {
    reason: 'Their verdict depends on the speed of the machine.',
    keys: { plan: 'until_steady pace', execute: 'until_steady pace', agents: 'accelerators' },
  },
  {
    reason: 'They need a raw device, a new bucket or a second run, which no site has.',
    keys: { plan: 'offset size max_size create_bucket versioning cleanup_run', workload: 'offset' },
  },
]
