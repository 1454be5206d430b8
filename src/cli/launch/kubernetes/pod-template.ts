/** `--pod-template`: the part of a pod that the user writes, and how it is merged into Paceline's pod. */

import { parse } from 'yaml'
import { z } from 'zod'
import { inputError } from '../../../shared/errors.ts'
import { readText } from '../../../shared/system/text-files.ts'
import { printable } from '../../../shared/width.ts'

export const RUN_LABEL = 'paceline/run'
export const CONTAINER = 'peer'

/** Applies to the file, and to its content with all aliases replaced. Each pod gets a copy. */
const CHARS_MAX = 65_536
const DEPTH_MAX = 32

const ours = (why: string) => z.never(why).optional()
const texts = z.record(z.string(), z.string('must be text: put it in quotes'))
const named = z.array(z.looseObject({ name: z.string() })).optional()
const amounts = z.record(z.string(), z.union([z.string(), z.number(), z.null()])).nullish()

const containerSchema = z.looseObject({
  name: z.string().optional(),
  env: named,
  resources: z.looseObject({ requests: amounts, limits: amounts }).nullish(),
  volumeMounts: z.array(z.looseObject({ name: z.string(), mountPath: z.string().startsWith('/') })).optional(),
})
type Container = z.output<typeof containerSchema>

/** Gives the agent's container its name: it is the one named so, or else the first. */
function withPeer(containers: readonly Container[]): Container[] {
  if (containers.some(({ name }) => name === CONTAINER)) return [...containers]
  return containers.map((one, at) => (at === 0 ? { ...one, name: CONTAINER } : one))
}

/** Checks only what Paceline reads or depends on. Kubernetes checks the rest. */
const templateSchema = z.strictObject(
  {
    apiVersion: z.literal('v1').optional(),
    kind: z.literal('Pod').optional(),
    metadata: z
      .looseObject({
        namespace: ours('use --namespace instead'),
        labels: texts.refine((labels) => !(RUN_LABEL in labels), `Paceline sets ${RUN_LABEL}`).optional(),
        annotations: texts.optional(),
      })
      .optional(),
    spec: z
      .looseObject({
        restartPolicy: z.literal('Never', 'must be Never').optional(),
        nodeSelector: texts.optional(),
        tolerations: z.array(z.looseObject({})).optional(),
        imagePullSecrets: named,
        volumes: named,
        containers: z
          .array(containerSchema)
          .transform(withPeer)
          .refine(
            (all) => !all.some((one) => one.name === CONTAINER && ('command' in one || 'args' in one)),
            `Paceline sets the command of its container, which is the one named "${CONTAINER}", or else the first`,
          )
          .optional(),
      })
      .optional(),
  },
  'must be a pod: only apiVersion, kind, metadata and spec belong at the top',
)

export type PodTemplate = z.output<typeof templateSchema>

/** Reads and checks the file of `--pod-template`. Throws a PacelineError `BAD_POD_TEMPLATE`. */
export async function readPodTemplate(file: string): Promise<PodTemplate> {
  try {
    return parsePodTemplate(await readText(file))
  } catch (error) {
    const why = printable((error as Error).message.replace(/:?\n.*/s, ''))
    throw inputError('BAD_POD_TEMPLATE', `Cannot use --pod-template ${file}: ${why}`)
  }
}

/** Parses a pod template in YAML or JSON, and checks the fields that Paceline depends on. Throws an Error that names the problems. */
export function parsePodTemplate(text: string): PodTemplate {
  const tooLarge = new Error(`it has more than ${CHARS_MAX} characters`)
  if (text.length > CHARS_MAX) throw tooLarge
  const value: unknown = parse(text, { merge: true, logLevel: 'error' })
  if (isDeeper(value, DEPTH_MAX)) throw new Error(`it is nested more than ${DEPTH_MAX} deep`)
  if (JSON.stringify(value).length > CHARS_MAX) throw tooLarge
  const { data, error } = templateSchema.safeParse(value)
  if (data !== undefined) return data
  const problems = error.issues.slice(0, 5).map(({ path, message }) => `${path.join('.') || 'the file'}: ${message}`)
  throw new Error(problems.join('; '))
}

function isDeeper(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false
  return levels === 0 || Object.values(value).some((inner) => isDeeper(inner, levels - 1))
}

/** Returns the template's container in which the agent runs, or an empty one if the template has none. */
export function peerOf(template: PodTemplate): Container {
  return template.spec?.containers?.find(({ name }) => name === CONTAINER) ?? {}
}

type Mapping = Readonly<Record<string, unknown>>

/** Lists whose entries are matched, and the field that identifies an entry. */
const MATCHED_BY = new Map([
  ['containers', 'name'],
  ['env', 'name'],
  ['volumes', 'name'],
  ['volumeMounts', 'mountPath'],
])

const isMapping = (value: unknown): value is Mapping =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/**
 * Returns the manifest `base` with `patch` applied. Mappings are merged key by key, and null removes a key. Containers, variables and
 * volumes are matched by name, and mounts by path. Other values of `patch` replace those of `base`.
 */
export function mergeManifests(base: Mapping, patch: Mapping): Mapping {
  const result = new Map(Object.entries(base))
  for (const [key, value] of Object.entries(patch)) {
    const old = result.get(key)
    if (value === null) result.delete(key)
    else if (isMapping(value)) result.set(key, mergeManifests(isMapping(old) ? old : {}, value))
    else if (Array.isArray(value) && Array.isArray(old)) result.set(key, mergedList(key, old, value))
    else if (value !== undefined) result.set(key, value)
  }
  return Object.fromEntries(result)
}

function mergedList(key: string, base: readonly Mapping[], patch: readonly Mapping[]): readonly Mapping[] {
  const id = MATCHED_BY.get(key)
  if (id === undefined) return patch
  const result = new Map(base.map((one) => [one[id], one]))
  // A volume or a variable has only one source, so it is replaced as a whole.
  for (const one of patch)
    result.set(one[id], key === 'containers' ? mergeManifests(result.get(one[id]) ?? {}, one) : one)
  return [...result.values()]
}
