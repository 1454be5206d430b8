/**
 * Serves the reference storage until it gets SIGTERM or SIGINT. It prints its address, and then its log as lines of JSON.
 * timetable.ts describes the keys of its first argument. It is a bucket, unless a second argument names a folder to mount it on.
 *
 *   node bench/calibration/storage/main.ts '{ ms: 50, tail: { every: 40, ms: 1000 }, objects: { count: 10, bytes: 4096 } }'
 */

import { once } from 'node:events'
import process from 'node:process'
import { parse } from 'yaml'
import { startBucket } from './bucket.ts'
import { mountFolder } from './folder.ts'
import { Service } from './service.ts'
import { behaviorSchema } from './timetable.ts'

const [behavior = '', folder] = process.argv.slice(2)
const service = new Service(behaviorSchema.parse(parse(behavior)))
service.onServed = (served) => console.log(JSON.stringify(served))

if (folder === undefined) {
  console.log((await startBucket(service)).endpoint)
} else {
  const unmount = await mountFolder(service, folder)
  console.log(folder)
  await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')])
  await unmount()
}
