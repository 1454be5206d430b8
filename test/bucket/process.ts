/** A bucket in a process of its own, such as one in a network namespace. As a program, it prints its endpoint and then its log. */

import type { ChildProcess } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import type { HostNetwork } from '../hosts/netns.ts'
import { Bucket } from './bucket.ts'
import { adopt, type Habit } from './habits.ts'
import type { Served } from './service.ts'

export interface Settings {
  /** Default: loopback. */
  readonly address?: string
  /** One for each gateway. Default: any port. */
  readonly ports?: readonly number[]
  readonly folder?: string
  readonly habit?: Habit
}

export interface BucketProcess {
  readonly child: ChildProcess
  readonly endpoint: string
  /** It grows while the process runs. */
  readonly log: Served[]
}

/** `launch` starts Node with this script and argument. Its owner, such as a cluster, also ends the process. */
export async function startBucketProcess(
  settings: Settings,
  launch: (script: string, argument: string) => ChildProcess,
): Promise<BucketProcess> {
  const child = launch(fileURLToPath(import.meta.url), JSON.stringify(settings))
  const log: Served[] = []
  const endpoint = await new Promise<string>((resolve, reject) => {
    const lines = createInterface(child.stdout as Readable)
    lines.on('line', (line) =>
      line.startsWith('http') ? resolve(line) : line.endsWith('}') && log.push(JSON.parse(line)),
    )
    child.once('exit', (code) => reject(new Error(`The bucket has ended with code ${code} before it listened`)))
  })
  return { child, endpoint, log }
}

/** It listens on the network's hub, which no outage between the hosts affects. It ends with the network. */
export function startBucketOnHub(network: HostNetwork, settings: Settings = {}): Promise<BucketProcess> {
  const { hub } = network
  return startBucketProcess({ address: hub.address, ...settings }, (...args) =>
    network.spawn(hub, process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] }),
  )
}

if (import.meta.main) {
  const { address, ports = [0], folder = '', habit }: Settings = JSON.parse(process.argv[2] ?? '{}')
  const bucket = new Bucket()
  bucket.folder = folder
  bucket.onServed = (served) => process.stdout.write(`${JSON.stringify(served)}\n`)
  if (habit !== undefined) adopt(bucket, habit)

  for (const port of ports) await bucket.listen(address, port)
  process.stdout.write(`${bucket.endpoint}\n`)
}
