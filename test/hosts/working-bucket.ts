/** node working-bucket.ts PORT MS: the reference bucket, with eight objects of 64 KiB in data/. Each request costs it MS of CPU time. */

import { createServer } from 'node:http'
import { answerAsBucket } from '../../bench/calibration/storage/bucket.ts'
import { Service } from '../../bench/calibration/storage/service.ts'

const [port, cpuMs = 0] = process.argv.slice(2).map(Number)
const answer = answerAsBucket(new Service({ ms: 1, objects: { count: 8, bytes: 2 ** 16 } }))

function usedMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
  const until = usedMs() + cpuMs
  while (usedMs() < until);
  answer(request, response)
}).listen(port, '0.0.0.0', () => process.stderr.write('Listening\n'))
