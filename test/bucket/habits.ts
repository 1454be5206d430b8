/** The faults of a bucket in another process. A test can't hand it a function, so it names one of these. */

import { setTimeout as sleep } from 'node:timers/promises'
import { Bucket } from './bucket.ts'
import { never, Slots } from './faults.ts'
import { isBookkeeping } from './request.ts'

export interface Gateways {
  /** For each gateway: how long a request for data takes. */
  readonly ms: readonly number[]
  /** All gateways together work on this many requests at once. Default: any number. */
  readonly slots?: number
  /** Requests from this address to this gateway, counted from 0, take this long instead. */
  readonly path?: { readonly from: string; readonly to: number; readonly ms: number }
}

/** The slow agent is the one with the access key h3. */
export type Habit =
  | { readonly is: 'steady'; readonly ms: number }
  | { readonly is: 'working'; readonly cpuMs: number }
  | { readonly is: 'one queue' }
  | { readonly is: 'uneven'; readonly hangs: boolean }
  | { readonly is: 'slow agent'; readonly op: 'put' | 'delete'; readonly isApart: boolean }
  | ({ readonly is: 'gateways' } & Gateways)

export function adopt(bucket: Bucket, habit: Habit): void {
  switch (habit.is) {
    case 'steady':
      return beSteady(bucket, habit.ms)
    case 'working':
      return work(bucket, habit.cpuMs)
    case 'one queue':
      return haveOneQueue(bucket)
    case 'uneven':
      return beUneven(bucket, habit.hangs)
    case 'slow agent':
      return habit.isApart ? keepAgentsApart(bucket, habit.op) : slowOneAgent(bucket, habit.op)
    case 'gateways':
      return haveGateways(bucket, habit)
  }
}

/** Each get and put of data takes this long. */
function beSteady(bucket: Bucket, ms: number): void {
  bucket.faultOf = ({ op, key }) => ((op === 'get' || op === 'put') && !isBookkeeping(key) ? sleep(ms, null) : null)
}

/** It has eight objects of 64 KiB in data/. Each request costs it this CPU time, and then takes 1 ms. */
function work(bucket: Bucket, cpuMs: number): void {
  const usedMs = (): number => {
    const { user, system } = process.cpuUsage()
    return (user + system) / 1000
  }
  for (let at = 0; at < 8; at++) bucket.store(`data/${at}`, Buffer.alloc(2 ** 16, 1))

  beSteady(bucket, 1)
  bucket.intercept = () => {
    const until = usedMs() + cpuMs
    while (usedMs() < until);
    return false
  }
}

/** It serves 50 objects a second, and takes 2 s to list the folder `listed`, which has one object. */
function haveOneQueue(bucket: Bucket): void {
  const slots = new Slots(1)
  bucket.add('listed/one', 16)
  bucket.faultOf = ({ key, query }) => {
    if (query.get('prefix')?.startsWith('listed')) return sleep(2000, null)
    return key === '' || isBookkeeping(key) ? null : slots.use(20)
  }
}

/** The put of a prepared object takes 1 s, or 3 s for the slow agent. If it `hangs`, that agent gets no answer after its first one. */
function beUneven(bucket: Bucket, hangs: boolean): void {
  let isHanging = false
  bucket.faultOf = async ({ op, key, accessKey }) => {
    const isSlow = accessKey === 'h3'
    if (isSlow && isHanging) return await never()
    if (op !== 'put' || !key.includes('prepared-')) return null

    await sleep(isSlow ? 3000 : 1000)
    isHanging ||= isSlow && hangs
    return null
  }
}

/** The slow agent's puts take ten times as long as the others', or its deletes are only logged as `held`. */
function slowOneAgent(bucket: Bucket, slowOp: 'put' | 'delete'): void {
  bucket.faultOf = (request) => {
    const { op, key, accessKey, deletes, socket } = request
    if (slowOp === 'delete' && accessKey === 'h3' && deletes.length > 0 && !isBookkeeping(key)) {
      bucket.note(request, { op: 'held' })
      return never()
    }
    if (op !== 'put') return null
    if (socket.destroyed) return never()

    // Only the answer is slow. A lease limits when a put begins, so the others would repeat a put that is stored after it has expired.
    return slowOp === 'put' ? { delayMs: accessKey === 'h3' ? 800 : 80 } : null
  }
}

/** The same, but each agent has a bucket of its own behind the one endpoint. */
function keepAgentsApart(bucket: Bucket, slowOp: 'put' | 'delete'): void {
  const buckets = new Map<string, Bucket>()
  bucket.faultOf = (request) => {
    const own = buckets.get(request.accessKey) ?? new Bucket()
    buckets.set(request.accessKey, own)
    own.onServed = bucket.onServed
    slowOneAgent(own, slowOp)
    return own.answerTo(request)
  }
}

/** It only keeps sizes, and requests for data take a fixed time, so the rates don't depend on the CPUs. */
function haveGateways(bucket: Bucket, { ms, slots, path }: Gateways): void {
  const queue = slots === undefined ? null : new Slots(slots)
  bucket.hasAwsRules = false
  bucket.keepsContents = (_key, size) => size <= 4096
  bucket.faultOf = ({ op, key, socket }) => {
    if (op === 'delete' || !/\/(large|small|new)\/[^.]/.test(key)) return null

    const gateway = bucket.endpoints.findIndex((endpoint) => endpoint.endsWith(`:${socket.localPort}`))
    const isOnPath = path !== undefined && path.from === socket.remoteAddress && path.to === gateway
    const own = isOnPath ? path.ms : (ms[gateway] ?? 0)
    return queue?.use(own) ?? sleep(own, null)
  }
}
