/** The only parser of the kernel's table of mounts: see proc_pid_mountinfo(5). Pure. */

export const MOUNT_TABLE = '/proc/self/mountinfo'

export interface Mount {
  /** `ext4`, `nfs4`, … */
  readonly fileSystem: string
  /** `/dev/sda1`, or `server:/export` for network file systems. */
  readonly device: string
  readonly mountPoint: string
  /** Of the device, as `8:1`; the first number is 0 if the files aren't on one disk. */
  readonly number: string
  /** Those of the file system, such as `vers=4.2` and `nolock`. */
  readonly options: readonly string[]
  /** The folder of the file system that the mount point shows: `/`, unless only a part of it is mounted. */
  readonly root: string
  /** The options of the mount point itself, such as `noatime`. */
  readonly flags?: readonly string[]
}

/**
 * Returns the mount that a path is on, from the text of a mount table; null if none matches. The last of the longest matches hides the
 * others.
 */
export function findMount(path: string, table: string): Mount | null {
  let found: Mount | null = null
  for (const mount of mountsIn(table)) {
    const { mountPoint } = mount
    const isAbove = mountPoint === '/' || path === mountPoint || path.startsWith(`${mountPoint}/`)
    if (isAbove && mountPoint.length >= (found?.mountPoint.length ?? 0)) found = mount
  }
  return found
}

/** Parses the text of /proc/self/mountinfo into mounts. */
export function mountsIn(table: string): Mount[] {
  return table.split('\n').flatMap((line) => {
    // The name of a device may be a hyphen too.
    const [, place = '', source = ''] = /^(.*?) - (.*)$/.exec(line) ?? []
    const [, , number = '', root = '', mountPoint = '', flags = ''] = place.split(' ').map(unescaped)
    const [fileSystem = '', device = '', options = ''] = source.split(' ').map(unescaped)

    if (mountPoint === '') return []

    return { fileSystem, device, mountPoint, number, options: options.split(','), root, flags: flags.split(',') }
  })
}

/**
 * Returns the first mount option that matches one of `wanted`, in the order of `wanted`; undefined if none does. A name alone matches any
 * value.
 */
export function findOption(options: readonly string[], wanted: readonly string[] = []): string | undefined {
  const [first] = wanted.flatMap((one) => options.filter((option) => option === one || option.startsWith(`${one}=`)))
  return first
}

/** Decodes the octal escapes in a field of a mount table, which writes spaces, tabs, line breaks and backslashes as `\040` and so on. */
export function unescaped(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)))
}
