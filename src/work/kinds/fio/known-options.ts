/**
 * The options of fio that set a load or its place. Results show their values, and the variables in them. Any other option may hold a
 * password, as `exec_postrun`, `http_s3_key` and the options of future engines do. Pure.
 */

import { jobVariables, optionIn } from './job-file.ts'

const namesIn = (text: string): string[] => text.trim().split(/\s+/)

const OF_PLACE = namesIn(`
  name directory opendir filename filename_format filetype unique_filename lockfile nrfiles openfiles file_service_type
  hostname port protocol interface bindname volume brick clustername pool rbdname cont donorname program`)

const OF_REQUESTS = namesIn(`
  rw rw_sequencer rwmixread rwmixwrite bs bsrange blocksize_range bssplit bs_unaligned blocksize_unaligned bs_is_seq_rand
  ba blockalign size filesize io_size number_ios num_range fill_device file_append offset offset_increment offset_align
  randrepeat allrandrepeat randseed norandommap softrandommap random_generator random_distribution percentage_random
  direct buffered atomic sync fsync fdatasync end_fsync fsync_on_close write_barrier sync_file_range write_hint
  invalidate fadvise_hint fallocate overwrite pre_read unlink unlink_each_loop allow_file_create allow_mounted_write
  create_serialize create_fsync create_on_open create_only kb_base unit_base
  zero_buffers refill_buffers scramble_buffers buffer_compress_percentage buffer_compress_chunk
  dedupe_percentage dedupe_mode dedupe_working_set_percentage dedupe_global
  zonemode zonesize zonecapacity zonerange zoneskip read_beyond_wp max_open_zones job_max_open_zones ignore_zone_limits
  zone_reset_threshold zone_reset_frequency trim_percentage trim_verify_zero trim_backlog trim_backlog_batch
  verify do_verify verify_only verify_interval verify_offset verify_fatal verify_dump verify_async verify_backlog
  verify_backlog_batch experimental_verify verify_state_load verify_state_save
  read_iolog read_iolog_chunked replay_no_stall replay_redirect replay_scale replay_align replay_time_scale replay_skip
  merge_blktrace_file merge_blktrace_scalars merge_blktrace_iters`)

const OF_PACE = namesIn(`
  numjobs thread loops runtime time_based ramp_time startdelay stonewall wait_for exitall exit_what exitall_on_error
  iodepth iodepth_batch iodepth_batch_submit iodepth_batch_complete iodepth_batch_complete_min iodepth_batch_complete_max
  iodepth_low serialize_overlap io_submit_mode thinktime thinktime_spin thinktime_blocks thinktime_blocks_type thinktime_iotime
  rate rate_min ratemin rate_iops rate_iops_min rate_process rate_cycle ratecycle rate_ignore_thinktime
  max_latency latency_target latency_window latency_percentile latency_run flow flow_id flow_sleep
  steadystate steadystate_duration steadystate_ramp_time steadystate_check_interval ss ss_dur ss_ramp ss_interval
  continue_on_error ignore_error error_dump`)

const OF_ENGINES = namesIn(`
  ioengine ioscheduler hipri hipri_percentage uncached nowait thp userspace_reap fixedbufs registerfiles nonvectored
  sqthread_poll sqthread_poll_cpu force_async cmd_type cmdprio cmdprio_percentage cmdprio_class cmdprio_bssplit
  readfua writefua sg_write_mode stream_id stat_type busy_poll touch_objects inplace cpuload cpuchunks cpumode
  exit_on_io_done grace_time std_redirect https http_mode http_s3_region http_s3_storage_class
  mem iomem mem_align iomem_align lockmem hugepage-size nice prio prioclass cpumask cpus_allowed cpus_allowed_policy
  numa_cpu_nodes numa_mem_policy cgroup cgroup_nodelete cgroup_weight uid gid`)

const OF_OUTPUT = namesIn(`
  group_reporting new_group stats clocksource gtod_cpu gtod_reduce disk_util unified_rw_reporting significant_figures
  disable_lat disable_clat disable_slat disable_bw disable_bw_measurement clat_percentiles lat_percentiles slat_percentiles
  percentile_list block_error_percentiles write_iolog write_bw_log write_lat_log write_iops_log write_hist_log per_job_logs
  bwavgtime iopsavgtime log_entries log_avg_msec log_hist_msec log_hist_coarseness log_max_value log_offset log_prio
  log_compression log_compression_cpus log_store_compressed log_unix_epoch log_alternate_epoch log_alternate_epoch_clock_id`)

const KNOWN: ReadonlySet<string> = new Set([...OF_PLACE, ...OF_REQUESTS, ...OF_PACE, ...OF_ENGINES, ...OF_OUTPUT])

/** Tells whether an option, by any of its names, is a known setting of a load or its place. */
export function isKnownOption(name: string): boolean {
  return KNOWN.has(optionIn(name, 0).name)
}

/** Returns the names of the variables that a job uses in known options, such as QD in `iodepth=${QD}`. */
export function knownVariables(job: string): string[] {
  const known = job.split('\n').filter((line) => isKnownOption(line.trim()))
  return jobVariables(known.join('\n'))
}
