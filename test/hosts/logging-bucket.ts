/** node logging-bucket.ts ADDRESS BEHAVIOR: the reference bucket. It prints its port, and then each line of its log as JSON. */

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { answerAsBucket } from '../../bench/calibration/storage/bucket.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import { behaviorSchema } from '../../bench/calibration/storage/timetable.ts'

const [address, behavior = ''] = process.argv.slice(2)
const print = (value: unknown): void => void process.stdout.write(`${JSON.stringify(value)}\n`)

const service = new Service(behaviorSchema.parse(JSON.parse(behavior)))
service.onServed = print

const server = createServer({ keepAliveTimeout: 600_000 }, answerAsBucket(service))
server.listen(0, address, () => print((server.address() as AddressInfo).port))
