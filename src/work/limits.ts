/** Limits of the storage engine. Names end with their unit. */

/** Size of a lane's buffer, and the most that one read or write call transfers. */
export const CHUNK_BYTES = 1024 * 1024

/** Alignment of O_DIRECT and of contents. */
export const PAGE_BYTES = 4096

/** Lanes of one engine that work on files. */
export const LANES_MAX = 2048
/** The same if they only read and write direct blocks. Such lanes usually share threads. */
export const DEPTH_MAX = 8192

/** Threads of one engine that send requests to object storage. */
export const THREADS_MAX = 1024
/** The most memory that such a thread takes without its lanes: its heap, compiled code and garbage. */
export const THREAD_BYTES = 96 * 1024 * 1024

/** Objects of a listing that a workload chooses from. A longer listing is sampled evenly. */
export const LISTED_OBJECTS_MAX = 500_000
/** The same for an epoch, which needs all of them. */
export const EPOCH_OBJECTS_MAX = 5_000_000
/** Listings that an agent keeps for later stages, beside those of the stage that has listed last. */
export const KEPT_LISTINGS_BYTES = 512 * 1024 * 1024
/** Operations of a log or a trace: about 2 GiB of memory, most of it for names. */
export const REPLAYED_OPS_MAX = 10_000_000

/** Kinds of errors that are reported with an example. */
export const ERROR_SAMPLES_MAX = 16
export const ERROR_MESSAGE_CHARS_MAX = 500

/** A cancelled stage returns its result within a second. Lanes that are still busy after this time are abandoned. */
export const ABORT_GRACE_MS = 700

/** After a load with faults, lanes begin to repeat failed operations for this long. */
export const LAST_LOOK_MS = 1000

/** For this long after the start of a stage, everything that isn't urgent waits, so that all agents can start at the same time. */
export const QUIET_AFTER_START_MS = 20

/** After its first operation a lane pauses for this long, so that the other lanes and agents of its host can start too. */
export const OTHERS_BEGIN_MS = 0.5

export const PROGRESS_INTERVAL_MS = 200
/** The counters of a stage are read at multiples of this many ms after its start. */
export const READING_MS = 100

/** A running stage publishes its result so far this often. */
export const EDITION_MS = 1000

/** How much of a custom command's output is kept. */
export const OUTPUT_BYTES_MAX = 64 * 1024

/** Time between SIGTERM and SIGKILL for a custom command. */
export const COMMAND_KILL_MS = 300

/** A result sent between peers: the compressed text, and the JSON in it. */
export const RESULT_TEXT_CHARS_MAX = 8 * 1024 * 1024
export const RESULT_JSON_BYTES_MAX = 64 * 1024 * 1024

/** Samples in the result of one agent, and of all agents together; a longer stage has longer intervals. */
export const PERF_SAMPLES_MAX = 3600
export const PERF_SAMPLES_ALL_MAX = 40_000
/**
 * Characters that these samples may take in a report, and in all reports of a decision. If a decision held much more than 5 MiB of results,
 * peers that forward it would be too busy to answer in time. A sample takes 100 to 200 characters, and about as many for each further load.
 */
export const PERF_CHARS_MAX = 1_000_000
export const PERF_CHARS_ALL_MAX = 5_600_000

/** Attempts for one S3 request: the default of the AWS clients, and the maximum for AWS_MAX_ATTEMPTS. */
export const S3_ATTEMPTS_DEFAULT = 3
export const S3_ATTEMPTS_MAX = 10

/** Limits of S3: the largest object in one request, the smallest part except for the last one, the parts of one upload. */
export const S3_SINGLE_PUT_BYTES_MAX = 5 * 1024 * 1024 * 1024
export const S3_PART_BYTES_MIN = 5 * 1024 * 1024

/** Objects in one page of a listing, the maximum of S3. */
export const S3_PAGE_ENTRIES = 1000

/** A row as text. One with nine loads whose latencies fill all cells is shorter. */
export const SAMPLE_LINE_CHARS_MAX = 64 * 1024
