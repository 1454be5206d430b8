/** The messages in which an agent says which files its fio job creates, and how fio has left them. */

import { z } from 'zod'
import type { Topic } from '../../channel/topic.ts'
import { type Data, text } from '../../results/result-values.ts'
import { groupSchema, NOTE_CHARS_MAX } from './data.ts'
import { endSchema, livesSchema } from './ends.ts'

/** The agent sends the note again after a layout, with the times of its groups, and after its cleanup, without groups. */
const noteSchema = z.object({
  agent: text(256),
  id: text(64),
  serial: z.number().int().exactOptional(),
  /** The iteration that lays the files out. Missing up to format 12, in which a layout without new files has no note. */
  sequence: z.number().int().exactOptional(),
  groups: z.array(groupSchema).max(NOTE_CHARS_MAX),
  /** When the run's earlier attempts were alive, by the clock of the agent's host. Missing in a note of the running attempt. */
  lives: livesSchema.exactOptional(),
  /** An earlier try of this layout has left no note, so the files that this one has found may be fio's too. */
  followsGap: z.boolean().exactOptional(),
  /** Up to format 12: the groups lack some of the files. */
  isCut: z.boolean().exactOptional(),
})

export type NewFilesNote = Data<typeof noteSchema>

/** Tells whether an agent has said which files fio creates in an iteration. If it died just as fio began, that may have been lost. */
export function isTold(notes: readonly NewFilesNote[], agent: string, sequence: number): boolean {
  const hasNote = notes.some((note) => note.agent === agent && (note.sequence ?? sequence) === sequence)
  return hasNote && !hasGap(notes, agent, sequence)
}

/** Tells whether an agent has repeated a layout whose note was lost, and has found files that fio may have created then. */
export function hasGap(notes: readonly NewFilesNote[], agent: string, sequence: number): boolean {
  return notes.some((note) => note.agent === agent && note.sequence === sequence && note.followsGap === true)
}

export const newFilesTopic: Topic<NewFilesNote> = {
  name: 'fioFiles',
  schema: noteSchema,
  authorOf: ({ agent }) => agent,
  state: {
    keyOf: ({ agent, id }) => `${agent} ${id}`,
    serialOf: ({ groups, serial = 1 }) => (groups.length === 0 ? serial + 1 : serial),
    afterRun: (note, life) => ({ ...note, lives: [...(note.lives ?? []), life] }),
    keptAs: 'fioFiles',
    isRare: true,
  },
}

/** Each process sends its note again before fio starts, and when fio has ended. */
const endsSchema = z.object({
  agent: text(256),
  id: text(64),
  serial: z.number().int(),
  folders: z.array(z.object({ folder: text(NOTE_CHARS_MAX), end: endSchema.exactOptional() })).max(NOTE_CHARS_MAX),
})

export const fileEndsTopic: Topic<Data<typeof endsSchema>> = {
  name: 'fioEnds',
  schema: endsSchema,
  authorOf: ({ agent }) => agent,
  state: {
    keyOf: ({ agent, id }) => `${agent} ${id}`,
    serialOf: ({ serial }) => serial,
    keptAs: 'fioEnds',
    isRare: true,
  },
}
