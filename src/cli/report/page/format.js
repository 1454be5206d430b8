/** Formats numbers. Pure. */

/** @param {number} value */
export function count(value) {
  return Math.round(value).toLocaleString('en-US')
}

/**
 * Three digits, with k and M for thousands and millions.
 * @param {number} value
 */
export function rate(value) {
  const size = Math.abs(value)
  if (size >= 1e9) return `${digits(value / 1e9)}G`
  if (size >= 1e6) return `${digits(value / 1e6)}M`
  if (size >= 1e4) return `${digits(value / 1e3)}k`
  return digits(value)
}

/**
 * A number of things: exact below 10,000, else three digits.
 * @param {number} value
 */
export function amount(value) {
  return value < 1e4 ? count(value) : rate(value)
}

/** @param {number} mib */
export function bandwidth(mib) {
  return Math.abs(mib) >= 1024 ? `${digits(mib / 1024)} GiB/s` : `${digits(mib)} MiB/s`
}

/** @param {number} bytes */
export function bytes(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']
  let [value, at] = [bytes, 0]
  while (value >= 1024 && at < units.length - 1) [value, at] = [value / 1024, at + 1]
  return `${at === 0 ? count(value) : digits(value)} ${units[at]}`
}

/**
 * Microseconds in a suitable unit.
 * @param {number} us
 */
export function latency(us) {
  if (us < 1e3) return `${digits(us)} µs`
  if (us < 1e6) return `${digits(us / 1e3)} ms`
  return `${digits(us / 1e6)} s`
}

/** @param {number} ms */
export function milliseconds(ms) {
  return latency(ms * 1000)
}

/** @param {number} value */
export function seconds(value) {
  // Rounded first, or 119.7 s would become "1 min 60 s".
  const [whole, minutes] = [Math.round(value), Math.round(value / 60)]
  if (whole >= 3600) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`
  if (value >= 120) return `${Math.floor(whole / 60)} min ${whole % 60} s`
  return value === 0 || value >= 1 ? `${digits(value)} s` : latency(value * 1e6)
}

/**
 * A moment after the start: "12.3 s", "4:05", "1:04:05".
 * @param {number} value
 */
export function moment(value) {
  if (value < 120) return `${value < 10 ? value.toFixed(2) : value.toFixed(1)} s`
  const [hours, minutes, rest] = [Math.floor(value / 3600), Math.floor(value / 60) % 60, Math.floor(value % 60)]
  const tail = `${hours > 0 ? String(minutes).padStart(2, '0') : minutes}:${String(rest).padStart(2, '0')}`
  return hours > 0 ? `${hours}:${tail}` : tail
}

/**
 * A mark of a time axis: "90 s", "5 min", "2 h", "2:30 h".
 * @param {number} value seconds
 */
export function axisTime(value) {
  if (value < 120 && value % 60 !== 0) return plain(value < 1 ? milliseconds(value * 1000) : `${value.toFixed(1)} s`)
  const minutes = Math.round(value / 60)
  if (value !== minutes * 60) return moment(value)
  if (minutes === 0) return '0'
  if (minutes < 120 && minutes % 60 !== 0) return `${minutes} min`
  return minutes % 60 === 0
    ? `${minutes / 60} h`
    : `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, '0')} h`
}

/**
 * Without trailing zeros, for the marks of an axis: "10 ms" for "10.0 ms".
 * @param {string} text
 */
export function plain(text) {
  return text.replace(/(\.\d*?)0+(?=[ kMG]|$)/, '$1').replace(/\.(?=[ kMG]|$)/, '')
}

/** @param {number} share */
export function percent(share) {
  return `${(share * 100).toFixed(0)} %`
}

/**
 * Small shares keep a digit that says something: "21 %", "0.3 %", "< 0.01 %".
 * @param {number} value
 */
export function share(value) {
  const percent = value * 100
  if (percent > 0 && percent < 0.01) return '< 0.01 %'
  if (percent > 99 && percent < 100) return `${(Math.floor(percent * 100) / 100).toFixed(percent > 99.9 ? 2 : 1)} %`
  return `${percent >= 10 ? percent.toFixed(0) : Number(percent.toPrecision(percent < 1 ? 1 : 2))} %`
}

/**
 * "−31 %", "±0 %".
 * @param {number} share
 */
export function signed(share) {
  const percent = Math.round(share * 100)
  return percent === 0 ? '±0 %' : `${percent < 0 ? '−' : '+'}${Math.abs(percent)} %`
}

/**
 * @param {number} number
 * @param {string} one
 * @param {string} [many]
 */
export function plural(number, one, many = `${one}s`) {
  return `${count(number)} ${number === 1 ? one : many}`
}

/** @param {number} value */
function digits(value) {
  const size = Math.abs(value)
  if (size === 0) return '0'
  if (size >= 100) return count(value)
  return size >= 10 ? value.toFixed(1) : value.toFixed(2)
}

/**
 * "a, b, c and 197 more"
 * @param {readonly string[]} names
 */
export function someOf(names, most = 8) {
  return names.slice(0, most).join(', ') + (names.length > most ? ` and ${count(names.length - most)} more` : '')
}
