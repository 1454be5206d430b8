/** Light or dark theme: the system's by default, always light on paper. */

import { h } from './dom.ts'

const THEMES = ['auto', 'light', 'dark'] as const
const NAMES = { auto: 'Auto', light: 'Light', dark: 'Dark' }
const STORED = 'paceline-theme'

const listeners: (() => void)[] = []

/** Calls `listener` when the theme changes, and before and after printing. */
export function onThemeChange(listener: () => void): void {
  listeners.push(listener)
}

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

/** Another one each time that the colours start again: 48 lines differ. */
export function dashOf(index: number): number[] {
  return DASHES[((index % COLOURS) + Math.floor(index / COLOURS)) % DASHES.length] ?? []
}

/** The name of a line's colour in the style sheet. */
export function lineName(index: number): string {
  return `line-${index % COLOURS}`
}

/** A piece of a line, for legends. */
export function swatch(index: number): HTMLElement {
  const [dash = 0] = dashOf(index)
  const pattern = dash === 0 ? 'solid' : dash < 3 ? 'dotted' : 'dashed'
  return h('i', { class: 'swatch', style: { 'border-top': `3px ${pattern} var(--${lineName(index)})` } })
}

export function themeButton(): HTMLElement {
  let theme = storedTheme()
  const button = h('button', { type: 'button', class: 'quiet', onclick: () => show(next()) })
  const next = () => THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length] ?? 'auto'
  const show = (chosen: typeof theme) => {
    theme = chosen
    document.documentElement.dataset.theme = chosen
    button.textContent = `Theme: ${NAMES[chosen]}`
    store(chosen)
    for (const listener of listeners) listener()
  }
  show(theme)
  for (const query of ['(prefers-color-scheme: dark)', 'print']) {
    matchMedia(query).addEventListener('change', () => {
      for (const listener of listeners) listener()
    })
  }
  return button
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
