/** The structures of native/load.h, and how to write them. Each field has 8 bytes; `_` is padding. */

const words = <const Text extends string>(text: Text): Words<Text>[] => text.split(' ') as Words<Text>[]
type Words<Text> = Text extends `${infer First} ${infer Rest}` ? First | Words<Rest> : Text

export const LAYOUT = {
  Base: words('path uri prefix flags endpoint'),
  Part: [
    ...words('naming bases base_count suffix digits padding per_folder width depth top_level folder_count dirs'),
    ...words('maker has_lane_folders text offsets base_of size sizes size_ranges size_range_count'),
    ...words('forms form_count flags variant origin key'),
    ...words('items first step count low end run foreign shuffle all has_piles blocks starts'),
    ...words('number_first number_step pages page_before page_stored page_words'),
    ...words('runs run_count run_first run_step kept'),
  ],
  Skew: words('count stride hot_ranks hot_share exponent low_area high_area sure_distance'),
  SizeChoice: words('share least most sizes size_count'),
  Entry: [
    ...words('cursor in_use _ _ _ _ _ _ kind flags op order is_epoch first_part part_count items'),
    ...words('batch shuffle limit block own own_count size_choices size_choice_count tag skew'),
    ...words('pile_counts call_bytes _ _ _ _'),
  ],
  Progress: words('weight first step count made removed ran_out seed period written size_seed pile piles cursor'),
  Schedule: words('ticks drawn per_second first_ms arrivals seed bytes guess'),
  JobFiles: words('kept_max buckets listed lock'),
  Allowance: words('taken most'),
  LaneAssignment: words('schedule seed progress job_files allowance'),
  Load: [
    ...words('owners entries entry_count parts assignments lanes allowed allowed_count'),
    ...words('endpoints tells_all held_folders slow_ms'),
  ],
} as const

export const ORDERS = ['random', 'once', 'stretch', 'fresh', 'skewed', 'drawn'] as const
export const ARRIVALS = ['fixed', 'uniform', 'exponential'] as const
export const NAMINGS = ['numbered', 'listed', 'new', 'folders'] as const

/** The other fields are integers. */
const DOUBLES: ReadonlySet<string> = new Set([
  'foreign',
  'share',
  'per_second',
  'first_ms',
  'slow_ms',
  ...words('hot_share exponent low_area high_area sure_distance'),
])
/** Structures that lanes change begin at a cache line. */
export const CACHE_LINE = 64

type Name = keyof typeof LAYOUT
/** Fields that are left out are 0. */
export type Values<N extends Name> = { readonly [Field in (typeof LAYOUT)[N][number]]?: number }

/** Returns the offset of a field in the structure `name` of native/load.h, in bytes. */
export function offsetOf<N extends Name>(name: N, field: (typeof LAYOUT)[N][number]): number {
  return 8 * (LAYOUT[name] as readonly string[]).indexOf(field)
}

function pack(name: Name, records: readonly Readonly<Record<string, number | undefined>>[]): ArrayBuffer {
  const fields: readonly string[] = LAYOUT[name]
  const memory = new ArrayBuffer(8 * fields.length * records.length)
  const [integers, doubles] = [new BigInt64Array(memory), new Float64Array(memory)]
  for (const [number, record] of records.entries()) {
    // Most fields of most records are left out.
    for (const field in record) {
      const within = fields.indexOf(field)
      if (within < 0) continue

      const at = number * fields.length + within
      const value = record[field] ?? 0
      if (DOUBLES.has(field)) doubles[at] = value
      else integers[at] = BigInt(Math.floor(value))
    }
  }
  return memory
}

/**
 * Collects the tables of a load, and copies them into one piece of memory for the C module in `finish`. The other methods return where
 * their table will be, in bytes from the start of the load.
 */
export class LoadWriter {
  readonly #tables: (readonly [number, Uint8Array])[] = []
  #end = 8 * LAYOUT.Load.length

  table(data: ArrayBufferLike | ArrayBufferView | null, alignment = 8): number {
    if (data === null) return 0
    const bytes = ArrayBuffer.isView(data)
      ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
      : new Uint8Array(data)
    const at = Math.ceil(this.#end / alignment) * alignment
    this.#tables.push([at, bytes])
    this.#end = at + bytes.length
    return at
  }

  integers(values: readonly number[]): number {
    return this.table(BigInt64Array.from(values, (value) => BigInt(value)))
  }

  records<N extends Name>(name: N, records: readonly Values<N>[]): number {
    return this.table(pack(name, records), CACHE_LINE)
  }

  finish(allocate: (bytes: number) => ArrayBuffer, load: Values<'Load'>): ArrayBuffer {
    const memory = allocate(Math.ceil(this.#end / 8) * 8)
    const bytes = new Uint8Array(memory)
    bytes.set(new Uint8Array(pack('Load', [load])))
    for (const [at, table] of this.#tables) bytes.set(table, at)
    return memory
  }
}
