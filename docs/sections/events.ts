import { z } from 'zod'
import { logEventSchema, logLineFields } from '../../src/agent/events.ts'
import { joinedRows, markdownList, markdownTable, wrapped } from './table.ts'

type Field = [name: string, schema: z.ZodType]

/** The fields of every line, those that several events describe alike, then each event with its own. */
export function eventsTable(): string {
  const events = logEventSchema.options.map((event) => {
    const { event: name, ...shape } = event.shape
    const fields: Field[] = Object.entries(shape)
    return { title: [...name.values].join(', '), meaning: sentence(event.description ?? ''), fields }
  })
  const all = events.flatMap(({ fields }) => fields)
  const isShared = (field: Field): boolean =>
    field[1].description !== undefined && all.filter((other) => keyOf(other) === keyOf(field)).length > 1
  const shared = new Map(all.filter(isShared).map((field) => [keyOf(field), rowOf(field)]))
  const parts = events.flatMap(({ title, meaning, fields }) => {
    const names = fields.filter(isShared).map(([name]) => `\`${name}\``)
    const own = fields.filter((field) => !isShared(field)).map(rowOf)
    const head = `**\`${title}\`**${names.length === 0 ? '' : ` (shared ${names.length === 1 ? 'field' : 'fields'} ${names.join(', ')})`}`
    return [wrapped(`${head}: ${meaning}`), ...(own.length === 0 ? [] : [markdownList(joinedRows(own))])]
  })
  const tables = [
    markdownTable(['in every line', 'type', 'meaning'], Object.entries(logLineFields).map(rowOf)),
    markdownTable(['shared field', 'type', 'meaning'], [...shared.values()]),
  ]
  return `${[...tables, ...parts].join('\n\n')}\n`
}

function rowOf([name, schema]: Field): string[] {
  return [`\`${name}\``, typeOf(schema), schema.description ?? '']
}

function keyOf(field: Field): string {
  return rowOf(field).join()
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
}

/** As a reader of JSON would call it. */
function typeOf(schema: z.ZodType): string {
  const { type, items, enum: values, properties, anyOf } = z.toJSONSchema(schema)
  if (values !== undefined) return values.map((value) => `\`${value}\``).join(', ')
  if (type === 'array' && typeof items === 'object' && !Array.isArray(items)) {
    return items.type === 'object' ? `{${Object.keys(items.properties ?? {}).join(', ')}}[]` : `${items.type}[]`
  }
  if (properties !== undefined) return `{${Object.keys(properties).join(', ')}}`
  if (anyOf !== undefined) return 'number'
  return String(type)
}
