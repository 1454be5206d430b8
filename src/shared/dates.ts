/** Reads a date with an optional time and zone, such as 2027-01-09 02:00:13+01. Pure. */

/** Go writes the name of the zone after its offset. */
const DATE =
  /^(\d{4}-\d\d-\d\d)(?:[T ]+(\d\d:\d\d)(:\d\d(?:\.\d{1,9})?)?)? *(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?(?: [a-z]{3,5})?)?$/i

/** Returns Unix time in ms; undefined for any other text. Without an offset, the time is in UTC, whatever the zone of this machine is. */
export function parseDate(text: string): number | undefined {
  const [, day, time = '00:00', seconds = ':00', hours = '+00', minutes = '00'] = DATE.exec(text) ?? []
  if (day === undefined) return undefined

  const ms = Date.parse(`${day}T${time}${seconds}${hours}:${minutes}`)
  // The runtime would take February 30 for a day in March.
  const isRealDay = !Number.isNaN(ms) && new Date(`${day}T00:00Z`).toISOString().startsWith(day)
  return isRealDay ? ms : undefined
}
