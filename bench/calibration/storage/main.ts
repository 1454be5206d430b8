/**
 * Serves the reference storage until it gets SIGTERM or SIGINT. It prints its address, and then its log as lines of JSON.
 * timetable.ts describes the keys of its argument.
 *
 *   node bench/calibration/storage/main.ts '{ ms: 50, tail: { every: 40, ms: 1000 }, objects: { count: 10, bytes: 4096 } }'
 */

import process from 'node:process'
import { parse } from 'yaml'
import { startBucket } from './bucket.ts'
import { Service } from './service.ts'
import { behaviorSchema } from './timetable.ts'

const service = new Service(behaviorSchema.parse(parse(process.argv[2] ?? '')))
service.onServed = (served) => console.log(JSON.stringify(served))
console.log((await startBucket(service)).endpoint)
