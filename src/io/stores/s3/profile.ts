/** Reads the `~/.aws` files that AWS's own clients use. */

import os from 'node:os'
import { codeOf, messageOf } from '../../../shared/io-errors.ts'
import { readTextSync } from '../../../shared/system/text-files.ts'
import type { Variables } from '../http/variables.ts'

/** ECS and EKS Pod Identity set one of these. */
const CONTAINER_VARIABLES = ['AWS_CONTAINER_CREDENTIALS_RELATIVE_URI', 'AWS_CONTAINER_CREDENTIALS_FULL_URI']

/**
 * Reads the settings of one AWS profile, when they are first needed. Values in `~/.aws/credentials` have priority over those in
 * `~/.aws/config`.
 */
export class Profile {
  readonly name: string
  readonly #env: Variables
  #values: ReadonlyMap<string, string> | null = null
  readonly #problems: string[] = []

  constructor(env: Variables, name: string | null = null) {
    this.#env = env
    this.name = name ?? env.get('AWS_PROFILE') ?? 'default'
  }

  get(key: string): string | null {
    this.#values ??= this.#read()
    return this.#values.get(key) ?? null
  }

  /** Settings for S3 alone, from the `[services NAME]` section that the profile names. */
  getForS3(key: string): string | null {
    const services = this.get('services')
    if (services === null) return null
    return this.#sections('AWS_CONFIG_FILE', 'config').get(`services ${services}`)?.get(`s3.${key}`) ?? null
  }

  /** What to do if the profile has no credentials. */
  describeLack(): string {
    const variable = CONTAINER_VARIABLES.find((name) => this.#env.get(name) !== null)
    if (variable !== undefined) {
      const advice = `add "credential_source = EcsContainer" to profile "${this.name}" of ~/.aws/config`
      return `There are no S3 credentials. ${variable} names a service that has some, which Paceline only asks if you ${advice}`
    }

    const files = `profile "${this.name}" of ~/.aws/credentials`
    const problems = this.#problems.map((problem) => ` (${problem})`).join('')
    return `There are no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add them to ${files}${problems}`
  }

  #read(): ReadonlyMap<string, string> {
    const config = this.#sections('AWS_CONFIG_FILE', 'config')
    const credentials = this.#sections('AWS_SHARED_CREDENTIALS_FILE', 'credentials')
    const own = config.get(`profile ${this.name}`) ?? (this.name === 'default' ? config.get('default') : undefined)
    return new Map([...(own ?? []), ...(credentials.get(this.name) ?? [])])
  }

  #sections(variable: string, name: string): Sections {
    const home = (): string => this.#env.get('HOME') ?? os.homedir()
    const file = (this.#env.get(variable) ?? `~/.aws/${name}`).replace(/^~(?=\/)/, home)
    try {
      return sectionsIn(readTextSync(file))
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') this.#problems.push(`${file} can't be read: ${messageOf(error)}`)
      return new Map()
    }
  }
}

type Sections = ReadonlyMap<string, ReadonlyMap<string, string>>

/**
 * Parses an INI file, such as `~/.aws/config`, into values by section and key. Those in the indented lines below `s3 =` have keys such as
 * `s3.endpoint_url`.
 */
export function sectionsIn(text: string): Sections {
  const sections = new Map<string, Map<string, string>>()
  let section = new Map<string, string>()
  let group = ''
  for (const whole of text.split(/\r?\n/)) {
    // In a secret, these characters don't come after a space.
    const line = whole.replace(/(?:^|\s)[#;].*/, '')
    const title = /^\s*\[\s*(.*?)\s*\]/.exec(line)?.[1]?.replace(/\s+/g, ' ').replace(/["']/g, '')
    const [, key, value] = /^([^=:]+)[=:](.*)$/.exec(line) ?? []
    if (title !== undefined) {
      section = sections.get(title) ?? new Map()
      sections.set(title, section)
      group = ''
    } else if (key !== undefined && value !== undefined) {
      if (/^\S/.test(key)) group = ''
      if (value.trim() === '') group = `${key.trim()}.`
      else section.set((group + key.trim()).toLowerCase(), value.trim())
    }
  }
  return sections
}
