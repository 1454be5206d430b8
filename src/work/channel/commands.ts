/**
 * The peer that the submitter follows tells the other agents what became of the submitter's commands. With `isOwn`, an agent tells about
 * its own commands of `before`.
 */

import { z } from 'zod'
import { commandNewsSchema } from '../timed-command.ts'
import type { Topic } from './topic.ts'

const schema = commandNewsSchema.extend({ via: z.string().max(256), isOwn: z.literal(true).optional() })

export const commandsTopic: Topic<z.infer<typeof schema>> = { name: 'commands', schema, authorOf: ({ via }) => via }
