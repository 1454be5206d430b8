/** Number formats of the terminal, of messages and of the report page. Pure, and without imports: browsers run it too. */

/** Rounds a number and groups its thousands: "1,024". It avoids `toLocaleString`, whose first call would cost each process 17 ms. */
export function formatCount(value: number): string {
  return String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ',')
}

/** Formats a share (0..1) as a percentage with up to one decimal: "21.4 %". A share between 0 and 1 is never shown as 0 or as 100 %. */
export function formatShare(share: number): string {
  if (share > 0 && share < 0.001) return 'under 0.1 %'
  return `${share > 0.999 && share < 1 ? 99.9 : Number((100 * share).toFixed(1))} %`
}

/** Formats a share (0..1) as a whole percentage, for progress and load: "21 %". */
export function formatPercent(share: number): string {
  return `${Math.round(100 * share)} %`
}

/** Formats a relative change as a whole percentage with its sign: "-31 %" for -0.31, "+4 %", "0 %". */
export function formatChange(share: number): string {
  const percent = Math.round(100 * share)
  return `${percent > 0 ? '+' : ''}${percent} %`
}

/** Formats a size in binary units, with three digits: "1.50 MiB". */
export function formatBytes(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']
  let value = bytes
  let unit = 0
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024
    unit += 1
  }
  return `${unit === 0 ? String(Math.round(value)) : threeDigits(value)} ${units[unit]}`
}

/**
 * Formats a size in GiB with two decimals, as the sizes of models are published: "104.70 GiB". Below 1 GiB, it works like `formatBytes`.
 */
export function formatGibibytes(bytes: number): string {
  return bytes < 2 ** 30 ? formatBytes(bytes) : `${(bytes / 2 ** 30).toFixed(2)} GiB`
}

/** Formats a throughput in the binary unit that fits: "3.17 GiB/s". */
export function formatThroughput(mibPerSecond: number): string {
  return `${formatBytes(mibPerSecond * 2 ** 20)}/s`
}

/** Formats a count with its noun, which gets an "s" unless the count is 1: "1 rank", "1,024 ranks". */
export function plural(count: number, word: string): string {
  return `${formatCount(count)} ${word}${count === 1 ? '' : 's'}`
}

/** Formats a duration in the units that fit: "850 ms", "4.20 s", "3m 05s", "2h 10m". */
export function formatSeconds(seconds: number): string {
  if (seconds < 0.9995) return `${Math.round(seconds * 1000)} ms`
  if (seconds < 60) return `${threeDigits(seconds)} s`
  const whole = Math.round(seconds)
  if (whole < 3600) return `${Math.floor(whole / 60)}m ${twoPlaces(whole % 60)}s`
  return `${Math.floor(whole / 3600)}h ${twoPlaces(Math.floor((whole % 3600) / 60))}m`
}

/** Formats a latency with three digits, in the unit that fits: "9.80 µs", "1.25 ms", "2.10 s". */
export function formatNanoseconds(ns: number): string {
  if (ns < 999.5) return `${Math.round(ns)} ns`
  if (ns < 999.5e3) return `${threeDigits(ns / 1e3)} µs`
  if (ns < 999.5e6) return `${threeDigits(ns / 1e6)} ms`
  return `${threeDigits(ns / 1e9)} s`
}

export function formatMicroseconds(us: number): string {
  return formatNanoseconds(us * 1e3)
}

export function formatMilliseconds(ms: number): string {
  return ms === 0 ? '0 ms' : formatNanoseconds(ms * 1e6)
}

/** Formats a rate with three significant digits and no unit: "2.07", "50", "812", "23,400", "1,200,000". */
export function formatRate(perSecond: number): string {
  if (perSecond < 999.5) return Number.isInteger(perSecond) ? String(perSecond) : threeDigits(perSecond)
  return formatCount(Number(perSecond.toPrecision(3)))
}

/** Formats a rate with k or M, for the marks of an axis and other narrow places: "812", "23.4k", "1.20M". */
export function formatShort(perSecond: number): string {
  if (perSecond < 999.5) return formatRate(perSecond)
  if (perSecond < 999.5e3) return `${threeDigits(perSecond / 1e3)}k`
  return `${threeDigits(perSecond / 1e6)}M`
}

/** Formats seconds with at most one decimal: "2.9 s", "3 s". */
export function formatTenths(seconds: number): string {
  return `${Number(seconds.toFixed(1))} s`
}

const FORMATS = {
  'ops/s': formatRate,
  'MiB/s': formatThroughput,
  us: (us: number) => (us === 0 ? '0 s' : formatMicroseconds(us)),
  s: (seconds: number): string => (seconds < 60 ? formatValue(seconds * 1e6, 'us') : formatSeconds(seconds)),
  // Rounded down, so that 89.99 % never looks like 90 %.
  '%': (percent: number) => `${percent < 1 ? Number(percent.toPrecision(2)) : Math.floor(percent * 10 + 1e-6) / 10} %`,
  count: formatCount,
}

/**
 * Formats the value of a metric as its unit asks. Operations per second and counts get no unit here, because the title of the metric says
 * it.
 */
export function formatValue(value: number, unit: keyof typeof FORMATS): string {
  return FORMATS[unit](value)
}

/** The last counter of a histogram, which takes all longer latencies too, ns. As `isCapped` in src/io. */
const LAST_COUNTER = { from: 209 * 2 ** 34, until: 210 * 2 ** 34 }

/**
 * Formats a measured value like `formatValue`. A latency in the histogram's last counter may have been longer, so it reads "at least 3601
 * s".
 */
export function formatMeasured(value: number, unit: keyof typeof FORMATS): string {
  const isCapped = unit === 'us' && 1000 * value >= LAST_COUNTER.from && 1000 * value <= LAST_COUNTER.until
  return `${isCapped ? 'at least ' : ''}${formatValue(value, unit)}`
}

/** Formats a time after the start: "12.3 s", and from two minutes on like a clock, "4:05" or "1:04:05". */
export function formatMoment(seconds: number): string {
  if (seconds < 120) return `${seconds.toFixed(seconds < 10 ? 2 : 1)} s`
  const [hours, minutes] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60]
  return `${hours > 0 ? `${hours}:${twoPlaces(minutes)}` : minutes}:${twoPlaces(Math.floor(seconds % 60))}`
}

/** Formats a mark of a time axis: "90 s", "5 min", "2 h", "2:30 h". */
export function formatAxisTime(seconds: number): string {
  if (seconds < 120 && seconds % 60 !== 0) {
    return withoutZeros(seconds < 1 ? formatMilliseconds(seconds * 1000) : `${seconds.toFixed(1)} s`)
  }
  const minutes = Math.round(seconds / 60)
  if (seconds !== minutes * 60) return formatMoment(seconds)
  if (minutes === 0) return '0'
  if (minutes % 60 === 0) return `${minutes / 60} h`
  return minutes < 60 ? `${minutes} min` : `${Math.floor(minutes / 60)}:${twoPlaces(minutes % 60)} h`
}

/** Formats Unix time in ms as "2026-01-31 14:05 UTC". */
export function formatDate(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}

/** Removes the trailing zeros from the decimals of a formatted number: "10.0 ms" becomes "10 ms". */
export function withoutZeros(number: string): string {
  return number.replace(/(\.\d*?)0+(?=[ kM]|$)/, '$1').replace(/\.(?=[ kM]|$)/, '')
}

/**
 * Joins names with commas, and shortens a long list: "a, b, c and 5 more". It has at most `most` entries, the last of which counts the
 * rest. It always names the first.
 */
export function listed(parts: readonly string[], most = 4): string {
  if (parts.length <= most) return parts.join(', ')

  const named = Math.max(1, most - 1)
  return `${parts.slice(0, named).join(', ')} and ${formatCount(parts.length - named)} more`
}

function threeDigits(value: number): string {
  if (value >= 99.95) return value.toFixed(0)
  return value >= 9.995 ? value.toFixed(1) : value.toFixed(2)
}

function twoPlaces(value: number): string {
  return String(value).padStart(2, '0')
}

/** Pads the cells of a table so that its columns line up, and returns one line for each row. */
export function renderColumns(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = []
  for (const row of rows) for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length)
  return rows.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widths[at] ?? 0))
      .join('  ')
      .trimEnd(),
  )
}

/** Formats Unix time in ms as the time of day in UTC: "13:02:20". */
export function formatTimeOfDay(ms: number): string {
  return new Date(ms).toISOString().slice(11, 19)
}
