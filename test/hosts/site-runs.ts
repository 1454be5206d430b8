/** What the suites on untidy sites do there. */

import { readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import type { Site } from './site.ts'
import type { Ended } from './ssh-hosts.ts'

/** The agents share a folder, which one of them creates. */
export const PLAN = `
target: file:///mnt/bench/
duration: 1s
concurrency: 2
io_rate: { iops: 20 }
prepare: { cleanup: true, ensure_objects: [{ base_uri: data/, count: 30, size: 4KiB }] }
workload: [{ op: get, path: "data/*" }]
`

/** Traits of a laptop that keeps connections open. */
export const KEEPS_CONNECTIONS = ['ControlMaster auto', 'ControlPath /run/ssh-%h', 'ControlPersist 10m'].map(
  (line) => `ssh-config=${line}`,
)

/** The arguments that run a plan on these hosts. */
export function runWords(site: Site, hosts: string, plan: string = PLAN): string[] {
  writeFileSync(path.join(site.folder, 'plan.yaml'), plan)
  return ['run', 'plan.yaml', '--hosts', hosts]
}

/** Words before a command whose ssh gets this password. */
export function withPassword(site: Site, password = 'made-up'): string[] {
  const program = path.join(site.folder, 'askpass')
  writeFileSync(program, `#!/bin/sh\necho ${password}\n`, { mode: 0o755 })
  return ['env', `SSH_ASKPASS=${program}`, 'SSH_ASKPASS_REQUIRE=force']
}

export async function logInByHand(site: Site, host: string): Promise<void> {
  const line = `${withPassword(site).join(' ')} ssh -T -o RemoteCommand=none ${host} true > /dev/null 2>&1`
  expect((await site.run('laptop', line)).code).toBe(0)
}

/** The number of lines with this text in the log of a machine's sshd. */
export async function logged(site: Site, machine: string, text: string): Promise<number> {
  return Number((await site.run(`root@${machine}`, `grep -c '${text}' /run/sshd.log`)).text)
}

/** The run has passed, and has left nothing on the storage but the folder that the plan names. */
export function expectPassed(site: Site, { code, text }: Ended): void {
  expect(code, text).toBe(0)
  expect(text).toMatch(/^PASSED/m)

  const left = readdirSync(site.bench, { recursive: true }).filter((name) => name !== 'data')
  expect(left, text).toEqual([])
}
