/** Which errors of an issuer of credentials may pass, and how long that can take. Pure. */

/** For how long an error is retried, ms. */
export const PATIENCE_MS = {
  /** Azure documents that its service answers 410 for up to 70 s during an update. */
  update: 70_000,
  /** It is overloaded or too slow. Azure's recommended retries take about this long, and AWS and Google name no time. */
  busy: 60_000,
  /** The service of a new pod may not be ready yet. But more often, the machine has none. */
  unreached: 10_000,
} as const

/** A transient error of a service that issues credentials: another attempt may succeed. */
export class PassingError extends Error {
  /** For how long to try again. 0: only if the issuer has answered before. */
  readonly patienceMs: number

  constructor(message: string, patienceMs: number) {
    super(message)
    this.patienceMs = patienceMs
  }
}

/** Returns the error for an issuer's answer without credentials: a PassingError if the status may be transient, or else a plain Error. */
export function refusal(status: number, message: string): Error {
  if (status === 410) return new PassingError(message, PATIENCE_MS.update)

  const isBusy = [408, 429, 500, 502, 503, 504].includes(status)
  return isBusy ? new PassingError(message, PATIENCE_MS.busy) : new Error(message)
}
