/** Made-up AWS profiles for the agents in this process. Each access key is the name of its profile. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { TENANTS } from '../case.ts'

/** Hides the user's own AWS settings. The returned function brings them back. */
export function useProfiles(): () => void {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-profiles-'))
  const file = path.join(folder, 'credentials')
  const profiles = ['default', ...TENANTS].map(
    (name) => `[${name}]\naws_access_key_id = ${name}\naws_secret_access_key = made-up-secret\n`,
  )
  writeFileSync(file, profiles.join('\n'))

  const before = replaceSettings({
    AWS_SHARED_CREDENTIALS_FILE: file,
    AWS_CONFIG_FILE: path.join(folder, 'config'),
    AWS_EC2_METADATA_DISABLED: 'true',
  })
  return () => {
    replaceSettings(before)
    rmSync(folder, { recursive: true })
  }
}

function replaceSettings(settings: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const before = Object.entries(process.env).filter(([name]) => name.startsWith('AWS_'))
  for (const [name] of before) delete process.env[name]
  Object.assign(process.env, settings)
  return Object.fromEntries(before)
}
