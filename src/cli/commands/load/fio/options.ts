/** The options of fio that a line of `paceline load` can stand for. Pure. */

import { nearestWord } from '../../../../shared/nearest.ts'

const namesIn = (text: string): string[] => text.trim().split(/\s+/)

/** Options that change the line. */
const TRANSLATED = namesIn(`
  name directory filename nrfiles size filesize offset offset_increment kb_base
  rw rwmixread rwmixwrite bs bssplit numjobs iodepth ioengine direct buffered invalidate zero_buffers readonly
  runtime time_based ramp_time loops rate rate_iops rate_process fsync fdatasync sync end_fsync fsync_on_close
  fallocate overwrite create_on_open norandommap random_generator`)

/** Options that only change the requests of some jobs. Such a job gets a note or no line. */
const NOTED = namesIn(`
  stonewall startdelay refill_buffers scramble_buffers create_serialize create_fsync file_service_type`)

/** Options for fio's output. */
const OF_OUTPUT = namesIn(`
  output output-format minimal terse-version append-terse eta eta-newline eta-interval status-interval bandwidth-log debug
  description group_reporting new_group stats unified_rw_reporting unit_base significant_figures disk_util clocksource
  gtod_reduce gtod_cpu disable_lat disable_clat disable_slat disable_bw_measurement
  clat_percentiles lat_percentiles slat_percentiles percentile_list per_job_logs bwavgtime iopsavgtime
  write_bw_log write_lat_log write_iops_log write_hist_log
  log_avg_msec log_hist_msec log_hist_coarseness log_max_value log_offset log_unix_epoch`)

/** Options that leave the measured requests of every job as they are. The lines of test/fio-judge vary each of them. */
export const WITHOUT_EFFECT: readonly string[] = namesIn(`
  thread max-jobs alloc-size warnings-fatal exitall_on_error softrandommap randrepeat allrandrepeat randseed
  allow_file_create allow_mounted_write unlink do_verify verify_fatal verify_dump verify_state_save`)

/** Options that set how many requests fio sends or collects with one call. */
export const BATCHES: readonly string[] = namesIn(
  'iodepth_batch iodepth_batch_complete_min iodepth_batch_complete_max iodepth_low',
)

/** Options that tune fio or its files. The line is still the same job without them, but a note names them. */
export const TUNINGS: readonly string[] = namesIn(`
  cpus_allowed cpus_allowed_policy cpumask numa_cpu_nodes numa_mem_policy nice mem iomem_align
  hipri fixedbufs registerfiles sqthread_poll userspace_reap
  exitall fadvise_hint openfiles filename_format`)

/** Options that a line can only stand for if they have one of these values, which turn them off. */
export const OFF_VALUES: ReadonlyMap<string, readonly string[]> = new Map([
  ['verify', ['0', 'none']],
  ['random_distribution', ['random']],
  ['percentage_random', ['100']],
  ['continue_on_error', ['0', 'none']],
  ['thinktime', ['0']],
  ['create_only', ['0']],
  ['buffer_compress_percentage', ['0']],
  ['dedupe_percentage', ['0']],
])

/** Options that may stand without a value. */
export const SWITCHES: readonly string[] = namesIn(`
  time_based direct buffered invalidate end_fsync fsync_on_close zero_buffers readonly minimal group_reporting new_group
  thread stonewall exitall exitall_on_error warnings-fatal norandommap refill_buffers`)

/** Options of fio's steady state, for which Paceline has `until_steady`. */
const OF_STEADY_STATE = namesIn(`
  ss ss_dur ss_ramp ss_interval steadystate steadystate_duration steadystate_ramp_time steadystate_check_interval`)

/** Other options that no line can stand for, and that would be taken for a typo of an option above, or of one of our flags. */
const LOOKALIKES = namesIn(`
  ba deac end_syncfs flow hugepage-size latency_percentile nowait ramp_size rate_iops_min sqthread_poll_cpu thp
  verify_interval verify_state_load write_iolog`)

const ALIASES: ReadonlyMap<string, string> = new Map([
  ['readwrite', 'rw'],
  ['blocksize', 'bs'],
  ['nr_files', 'nrfiles'],
  ['fileoffset', 'offset'],
  ['timeout', 'runtime'],
  ['iomem', 'mem'],
  ['mem_align', 'iomem_align'],
  ['disable_bw', 'disable_bw_measurement'],
  ['wait_for_previous', 'stonewall'],
  ['iodepth_batch_submit', 'iodepth_batch'],
  ['iodepth_batch_complete', 'iodepth_batch_complete_min'],
])

const KNOWN = [...TRANSLATED, ...NOTED, ...OF_OUTPUT, ...WITHOUT_EFFECT, ...BATCHES, ...TUNINGS, ...OFF_VALUES.keys()]
/** A shorter word may be the start of an option that isn't listed here, or a flag of another tool. */
const ABBREVIATION_MIN = 6

/**
 * Returns the main name of a fio option, or undefined if the option is unknown. Like fio, it takes aliases and the start of a name, such as
 * `numjob`.
 */
export function knownName(typed: string): string | undefined {
  const name = ALIASES.get(typed) ?? typed
  if (KNOWN.includes(name)) return name

  const longer = KNOWN.filter((known) => known.startsWith(name))
  return longer.length === 1 && name.length >= ABBREVIATION_MIN ? longer[0] : undefined
}

/** Whether fio is known to have this option. It has many more. */
export function isFioOption(typed: string): boolean {
  return knownName(typed) !== undefined || OF_STEADY_STATE.includes(typed) || LOOKALIKES.includes(typed)
}

/** A sentence about an unknown option that looks like a known one; empty if none does. It may still be one of fio's many others. */
export function hintOnTypo(typed: string): string {
  const near = isFioOption(typed) ? undefined : nearestWord(typed, KNOWN)
  return near === undefined ? '' : ` If you mean --${near}, write that.`
}

/** A sentence about an option that can't be translated: what to write instead. Empty if there is nothing. */
export function hintOnOther(typed: string): string {
  if (OF_STEADY_STATE.includes(typed)) return ' To run until the rate is steady, write --set until_steady=true instead.'
  return hintOnTypo(typed)
}
