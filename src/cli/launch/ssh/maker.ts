/** Turns the flags of a command into the launcher for its SSH hosts. */

import { inputError } from '../../../shared/errors.ts'
import { readText } from '../../../shared/system/text-files.ts'
import type { Options } from '../../arguments/command-table.ts'
import { say } from '../../terminal/say.ts'
import { readHostList } from '../remote/host-list.ts'
import { readHostsFile } from '../remote/hosts-file.ts'
import type { LauncherMaker } from '../remote/launcher.ts'
import { sshLauncher, USUAL_SSH } from './ssh.ts'

export const ssh: LauncherMaker = {
  async forRun({ command, plan }) {
    const targets = (await listedHosts(command)) ?? plan.hosts
    if (command.ssh && targets.length === 0) {
      const text = 'The plan has no agents with an address: list the hosts with --hosts'
      throw inputError('BAD_HOSTS', text)
    }
    return sshLauncher(targets, plan.ssh ?? USUAL_SSH)
  },
  // Without a list, the saved run names the hosts.
  async forAttach(command, _runId, site) {
    return sshLauncher((await listedHosts(command)) ?? [], site?.kind === 'ssh' ? site : USUAL_SSH)
  },
}

/** Returns the hosts that `--hosts` or `--hosts-file` lists, with ranges expanded. Null if the command line lists none. */
export async function listedHosts({
  hosts,
  hostsFile,
}: Pick<Options<'run'>, 'hosts' | 'hostsFile'>): Promise<readonly string[] | null> {
  if (hosts !== null) return readHostList(hosts)
  if (hostsFile === null) return null
  const text = await readText(hostsFile).catch((error: Error) => {
    throw inputError('BAD_HOSTS', `Cannot read the list of hosts: ${error.message}`)
  })
  const { targets, note } = readHostsFile(text)
  if (note !== null) say(`note: ${note}`)
  return targets
}
