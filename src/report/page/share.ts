/** Copies and downloads: what readers take along from a page. */

import { csvOf } from './csv.ts'
import { h } from './dom.ts'
import { choice } from './view.ts'

/** How long a button says that it has copied something. */
const TOLD_MS = 2000
/** File systems refuse names of more than 255 bytes. */
const NAME_LETTERS_MAX = 120

/** Draws a button that copies `text` to the clipboard, and briefly says whether that worked. */
export function copyButton(label: string, text: string): HTMLElement {
  const [said, say] = choice(label, label)
  const copy = async () => {
    say((await copyText(text)) ? 'Copied' : 'Copying is not allowed here')
    setTimeout(() => say(label), TOLD_MS)
  }
  return h('button', { type: 'button', class: 'quiet', onclick: () => void copy() }, said)
}

async function copyText(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text)
    return true
  } catch {
    // Browsers only allow it on https, localhost and files.
    const area = h('textarea', { 'aria-hidden': 'true', class: 'unseen' })
    area.value = text
    document.body.append(area)
    area.select()
    const isCopied = document.execCommand('copy')
    area.remove()
    return isCopied
  }
}

/** Makes the browser save `content` as a file with this name. */
export function download(name: string, content: Blob): void {
  const url = URL.createObjectURL(content)
  const link = h('a', { href: url, download: name })
  link.click()
  setTimeout(() => URL.revokeObjectURL(url), TOLD_MS)
}

/** Returns a file name made of the run's name and a title: "Results by agent" becomes "nightly-42-plan-1-results-by-agent.csv". */
export function fileName(title: string, extension: string): string {
  const run = document.documentElement.dataset.name ?? ''
  const words = `${run} ${title}`.toLowerCase().match(/[a-z0-9]+/g) ?? []
  return `${words.join('-').slice(0, NAME_LETTERS_MAX)}.${extension}`
}

/** Draws a button that saves the rows from `rowsOf` as a CSV file, which is named after `title`. */
export function csvButton(title: string, rowsOf: () => Parameters<typeof csvOf>[0]): HTMLElement {
  const save = (): void => download(fileName(title, 'csv'), new Blob([csvOf(rowsOf())], { type: 'text/csv' }))
  return h('button', { type: 'button', class: 'save', 'aria-label': `Save as CSV: ${title}`, onclick: save }, 'CSV')
}
