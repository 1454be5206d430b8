/** Light or dark theme: the system's by default, always light on paper. */

import { h } from './dom.ts'
import { choice } from './view.ts'

const THEMES = ['auto', 'light', 'dark'] as const
const NAMES = { auto: 'Auto', light: 'Light', dark: 'Dark' }
const STORED = 'paceline-theme'

const probe = h('i', { hidden: true })

/** A colour of the style sheet in the current theme: "rgb(10, 98, 184)". */
export function colour(name: string): string {
  if (!probe.isConnected) document.body.append(probe)
  probe.style.color = `var(--${name})`
  return getComputedStyle(probe).color
}

/** Lines differ by more than their colour. */
const DASHES = [[], [9, 4], [2, 4], [9, 4, 2, 4], [16, 5], [5, 3, 1, 3, 1, 3]]
const COLOURS = 8

/**
 * Returns the dash pattern of line number `index`; empty for a solid line. The patterns shift each time that the colours start again, so
 * that 48 lines differ.
 */
export function dashOf(index: number): number[] {
  return DASHES[((index % COLOURS) + Math.floor(index / COLOURS)) % DASHES.length] ?? []
}

/** The name of a line's colour in the style sheet. */
export function lineName(index: number): string {
  return `line-${index % COLOURS}`
}

/** Draws a short piece of line number `index` in its colour and dashes, for a legend. */
export function swatch(index: number): HTMLElement {
  const [dash = 0] = dashOf(index)
  const pattern = dash === 0 ? 'solid' : dash < 3 ? 'dotted' : 'dashed'
  return h('i', { class: 'swatch', style: { 'border-top': `3px ${pattern} var(--${lineName(index)})` } })
}

/** Applies the reader's theme to the document, and draws the button that switches between auto, light and dark. */
export function themeButton(): HTMLElement {
  const [theme, choose] = choice('theme', storedTheme())
  document.documentElement.dataset.theme = theme
  const onclick = (): void => {
    const next = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length] ?? 'auto'
    store(next)
    choose(next)
  }
  return h('button', { type: 'button', class: 'quiet', onclick }, `Theme: ${NAMES[theme]}`)
}

function storedTheme(): (typeof THEMES)[number] {
  try {
    const stored = localStorage.getItem(STORED)
    return THEMES.find((theme) => theme === stored) ?? 'auto'
  } catch {
    // Pages opened from a file may have no storage; the choice is then lost when the page closes.
    return 'auto'
  }
}

function store(theme: string): void {
  try {
    localStorage.setItem(STORED, theme)
  } catch {
    // As above.
  }
}
