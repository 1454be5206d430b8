/** fio's rules for the names of a job's files, as far as the text of the job shows them. */

export type Option = (name: string) => string | null

/**
 * Tells whether the agent's name is put before a section's `filename_format`, so that each agent has its own files. That needs this option
 * without `..`, a `directory`, no `filename`, and no `unique_filename=0`. `option` reads the section's options.
 */
export function takesPrefix(option: Option): boolean {
  const format = option('filename_format')
  if (format === null || option('filename') !== null || option('unique_filename') === '0') return false

  return Boolean(option('directory')) && !format.split('/').includes('..')
}

/** Engines without files, or whose `filename` isn't a path. */
export const WITHOUT_FILES: ReadonlySet<string> = new Set(
  'net netsplice rbd rados http libhdfs libiscsi nbd nfs dfs rdma gfapi gfapi_async null cpp_null cpuio exec'.split(
    ' ',
  ),
)

/** Splits a fio option such as `filename` into its paths. Colons separate them, except after a backslash. */
export function splitPaths(value: string | null): string[] {
  const paths = (value ?? '').split(/(?<!\\):/).map((one) => one.replaceAll('\\:', ':'))
  return paths.filter((one) => one !== '')
}
