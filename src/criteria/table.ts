/** A table that is ready to show. Reports make most tables, and the findings of a kind may add one. Data only. */

export type Tone = 'good' | 'warning' | 'bad'

export interface TonedText {
  readonly text: string
  readonly tone?: Tone | undefined
}

export interface Cell extends TonedText {
  /** The exact number, for CSV files. */
  readonly value?: number
  /** Of that number, in a column whose rows have different units. */
  readonly unit?: string
}

export interface Column {
  readonly title: string
  /** Of the values in its cells. */
  readonly unit?: string
  /** The page shows it as a tooltip. */
  readonly hint?: string
  /** Names and other words, aligned to the left. */
  readonly isText?: boolean
  /** Its words are Paceline's own, so Markdown needn't set them as code. */
  readonly isFixed?: boolean
  /** Its title is a label or another name, so Markdown sets that as code. */
  readonly isNamedByUser?: boolean
  /** A narrow terminal leaves out the column with the highest number first, and never one without a number. */
  readonly spare?: number | undefined
}

export interface Row {
  readonly cells: readonly Cell[]
  /** A part of the row above, such as one operation of a mix. */
  readonly isPart?: boolean
}

export interface Table {
  readonly title: string
  readonly columns: readonly Column[]
  readonly rows: readonly Row[]
  /** No cell may be cut. If the table is too wide for a terminal, each row becomes a paragraph. */
  readonly isExact?: boolean
}
