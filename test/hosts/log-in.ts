/** Logs in to the hosts in its arguments as a run does, and prints a line for each. `--last`: then also as the watcher of a killed command does. */

import { spawn } from 'node:child_process'
import { outputOf } from '../../src/cli/launch/remote/host.ts'
import { sshLauncher, USUAL_SSH } from '../../src/cli/launch/ssh/ssh.ts'
import { describeFailure } from '../../src/shared/system/failure.ts'

const targets = process.argv.slice(2).filter((word) => word !== '--last')
const launcher = sshLauncher(targets, USUAL_SSH)

for (const login of await Promise.allSettled(targets.map((target) => launcher.connect(target)))) {
  if (login.status === 'rejected') {
    process.stdout.write(`${describeFailure(login.reason).message}\n`)
    continue
  }

  const host = login.value
  const { stdout, stderr } = await host.run('echo "reached $(uname -n)"')
  process.stdout.write(`${stdout}${stderr}`)
  await host.close()

  if (process.argv.includes('--last')) {
    const [program = '', ...words] = host.commandLine('echo "told $(uname -n)"', []) ?? []
    process.stdout.write((await outputOf(spawn(program, words, { detached: true }))).stderr)
  }
}
