/** What a thread knows about a host name. Connections use its last answers at once, while it is looked up again in the background. */

import { sleep } from '../../system/clock.ts'
import { type Answer, keyOfAnswer, type LookUp, PACE_MS, type Resolver } from '../look-up.ts'

/** Some name servers give each client another part of the addresses. So a survey asks this often for each different answer. */
const ASKS_PER_ANSWER = 4
/** A survey ends with this many different answers, because the names of clouds have ever new ones. */
const ANSWERS_MAX = 64
/** Between two surveys, ms. It makes a name's first look-ups last longer. */
const REST_MS = 100

/** Keeps the different answers for one host name, and hands them out in turn. A survey, which is a series of look-ups, renews them. */
export class HostName {
  static readonly #ofThread = new Map<string, HostName>()

  readonly host: string
  readonly #resolver: Resolver
  #answers: ReadonlyMap<string, Answer> = new Map()
  #turn = Math.floor(Math.random() * 2 ** 16)
  readonly #users = new Set<object>()
  #last: LookUp | null = null
  /** When the look-up that is under way began; null if there is none. */
  #askedAt: number | null = null
  /** Resolves when the first look-up of the latest survey has ended. */
  #firstLookUp: Promise<void> = Promise.resolve()
  /** Resolves when look-ups have begun to wait for their turn. */
  readonly #paced = Promise.withResolvers<void>()
  #survey: Promise<boolean> | null = null
  #surveyedAt = Number.NEGATIVE_INFINITY

  private constructor(host: string, resolver: Resolver) {
    this.host = host
    this.#resolver = resolver
  }

  /** Returns this thread's knowledge of a name, which lasts from stage to stage. Call `release` when you no longer need it. */
  static use(host: string, resolver: Resolver, user: object): HostName {
    const name = HostName.#ofThread.get(host) ?? new HostName(host, resolver)
    HostName.#ofThread.set(host, name)
    name.#users.add(user)
    return name
  }

  /** A survey ends when nobody uses the name, because it keeps the process alive. */
  release(user: object): void {
    this.#users.delete(user)
  }

  get isKnown(): boolean {
    return this.#answers.size > 0
  }

  /** How long the name server now needs for an answer, ms. Infinite if it gives none. */
  get lagMs(): number {
    if (this.#last?.failure != null) return Number.POSITIVE_INFINITY

    const ownWaitMs = this.#last?.isPaced === true ? PACE_MS : 0
    return Math.max(this.#last?.ms ?? 0, this.#askedAt === null ? 0 : performance.now() - this.#askedAt - ownWaitMs)
  }

  /** Resolves with the answer for a new connection. Only a name that is still unknown makes it wait, or reject with the resolver's error. */
  async nextAnswer(): Promise<Answer> {
    if (!this.isKnown) {
      void this.survey()
      await this.#firstLookUp
    }

    const answer = [...this.#answers.values()][this.#turn++ % this.#answers.size]
    if (answer !== undefined) return answer
    const { code, message } = this.#last?.failure ?? {}
    throw Object.assign(new Error(message), { code })
  }

  has(address: string): boolean {
    return this.#answers.values().some((answer) => answer.some((one) => one.address === address))
  }

  /** Begins a survey, or joins the one that is under way. Resolves with whether it has found all addresses of the name. */
  survey(): Promise<boolean> {
    if (this.#survey !== null) return this.#survey

    const first = Promise.withResolvers<void>()
    this.#firstLookUp = first.promise
    this.#survey = this.#askUntilComplete(first.resolve).finally(() => {
      this.#survey = null
      this.#surveyedAt = performance.now()
    })
    return this.#survey
  }

  /** Like `survey`, for a stage that waits for it. A survey of a known name that is paced goes on in the background. */
  async surveyAhead(): Promise<void> {
    const survey = this.survey()
    await this.#firstLookUp
    await (this.isKnown ? Promise.race([survey, this.#paced.promise]) : survey)
  }

  /** Like `survey`, but all its answers are newer than this call. */
  async nextSurvey(): Promise<boolean> {
    if (this.#askedAt !== null) await this.#survey
    return await this.survey()
  }

  async #askUntilComplete(onLookUp: () => void): Promise<boolean> {
    const restMs = this.#surveyedAt + REST_MS - performance.now()
    if (restMs > 0 && this.isKnown) await sleep(restMs)

    const known = this.#answers
    const found = new Map<string, Answer>()
    for (let asked = 0; asked < ASKS_PER_ANSWER * Math.max(1, known.size, found.size); asked++) {
      if (this.isKnown && (this.#users.size === 0 || found.size === ANSWERS_MAX)) return false

      const { answer, failure } = await this.#ask()
      if (answer !== null && (failure === null || !this.isKnown)) {
        found.set(keyOfAnswer(answer), answer)
        // After a failover, new connections must not wait for the end of the survey.
        if (!known.has(keyOfAnswer(answer))) this.#answers = found
      }
      onLookUp()
      if (failure !== null) return false
    }
    this.#answers = found
    return true
  }

  async #ask(): Promise<LookUp> {
    this.#askedAt = performance.now()
    this.#last = await this.#resolver(this.host)
    this.#askedAt = null
    if (this.#last.isPaced) this.#paced.resolve()
    return this.#last
  }
}
