/**
 * A page is a function of its data and of the reader's choices. After each change it is made again, and only the differences
 * reach the document, so focus, scroll positions and open lists stay.
 */

import { type Child, h } from './dom.ts'

const choices = new Map<string, unknown>()
let parts = new Map<string, { readonly element: HTMLElement }>()
let earlierParts = parts
let view: () => Child = () => null
const paper = matchMedia('print')
for (const media of [paper, matchMedia('(prefers-color-scheme: dark)')]) media.addEventListener('change', () => show())
addEventListener('resize', () => show())

/** A4 without its margins, CSS pixels. */
const PAPER_WIDTH = 700

/**
 * Returns the width for charts while the page is printed, CSS pixels; null on a screen. A browser lays out its print without telling
 * observers, so charts can't measure the paper.
 */
export function paperWidth(): number | null {
  return paper.matches ? PAPER_WIDTH : null
}

/** Draws the page, or without an argument draws it again. */
export function show(page: () => Child = view): void {
  view = page
  earlierParts = parts
  parts = new Map()
  update(document.getElementById('page') ?? document.body.appendChild(h('div', { id: 'page' })), h('div', {}, view()))
  for (const place of document.querySelectorAll('[data-part]')) {
    const part = parts.get(place.getAttribute('data-part') ?? '')
    if (part !== undefined && place.firstChild !== part.element) place.replaceChildren(part.element)
  }
}

/** Gives `old` the children of `fresh`, and reuses those that have the same tag and ID, also if a section before them comes or goes. */
function update(old: Element, fresh: Element): void {
  const [had, wanted] = [[...old.childNodes], [...fresh.childNodes]]
  let next = 0
  for (const [at, node] of wanted.entries()) {
    const same = positionOfId(node, had, next)
    // A section that has moved up is made anew, so that those that it has passed keep their state.
    const hasMovedUp = had.slice(next, Math.max(next, same)).some((one) => positionOfId(one, wanted, at) > at)
    while (!hasMovedUp && next < same) had[next++]?.remove()

    const twin = had[next]
    if (hasMovedUp || twin === undefined || positionOfId(twin, wanted, at) > at) {
      old.insertBefore(node, twin ?? null)
      continue
    }
    next += 1
    if (!(twin instanceof HTMLElement && node instanceof HTMLElement)) {
      if (!twin.isEqualNode(node)) twin.replaceWith(node)
    } else if (twin.tagName !== node.tagName || twin.id !== node.id) twin.replaceWith(node)
    else updateElement(twin, node)
  }
  for (const node of had.slice(next)) node.remove()
}

/** Returns the position of the element with the ID of `node` among `nodes`, from the position `from` on. -1 without one. */
function positionOfId(node: Node, nodes: readonly Node[], from: number): number {
  if (!(node instanceof Element) || node.id === '') return -1
  return nodes.findIndex((one, at) => at >= from && one instanceof Element && one.id === node.id)
}

function updateElement(old: HTMLElement, fresh: HTMLElement): void {
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name)
    if (value === null) old.removeAttribute(name)
    // The security policy forbids setting this attribute.
    else if (name === 'style') old.style.cssText = value
    else if (value !== old.getAttribute(name)) old.setAttribute(name, value)
  }
  Object.assign(old, { onclick: fresh.onclick, onchange: fresh.onchange })
  if (!fresh.hasAttribute('data-part')) update(old, fresh)
}

/**
 * Returns a placeholder for a part that draws itself, such as a chart, and that survives redraws of the page. `make` is called once for
 * each key; `refresh` is called with every redraw.
 */
export function keepAcrossRedraws<Part extends { readonly element: HTMLElement }>(
  key: string,
  make: () => Part,
  refresh?: (part: Part) => void,
): HTMLElement {
  const part = (earlierParts.get(key) as Part | undefined) ?? make()
  parts.set(key, part)
  refresh?.(part)
  const place = h('div')
  place.dataset.part = key
  return place
}

/** Returns what the reader has chosen under `key`, or else `usual`, and a function that changes the choice and draws the page again. */
export function choice<T>(key: string, usual: T): [T, (value: T) => void] {
  const choose = (value: T): void => {
    choices.set(key, value)
    show()
  }
  return [choices.has(key) ? (choices.get(key) as T) : usual, choose]
}

/** Forgets all that the reader has chosen, also in the parts that draw themselves. The next drawing is that of a fresh page. */
export function forgetChoices(): void {
  choices.clear()
  parts = new Map()
}

/** Values with their texts. */
type Options<T extends string> = readonly (readonly [T, string])[]

/** Returns the value that the reader has chosen, or else `usual`, and a group of buttons for the options, with that one pressed. */
export function buttons<T extends string>(label: string, options: Options<T>, usual: NoInfer<T>): [T, HTMLElement] {
  const [chosen, choose] = choice(label, usual)
  const all = options.map(([value, text]) =>
    h('button', { type: 'button', 'aria-pressed': String(value === chosen), onclick: () => choose(value) }, text),
  )
  return [chosen, h('div', { class: 'choice', role: 'group', 'aria-label': label }, all)]
}

/** Returns the chosen value, and a drop-down list with its label. If the chosen value is no longer offered, `usual` takes its place. */
export function dropDown<T extends string>(
  id: string,
  label: string,
  options: Options<T>,
  usual: NoInfer<T>,
): [T, HTMLElement] {
  const [wanted, choose] = choice(id, usual)
  const chosen = options.some(([value]) => value === wanted) ? wanted : usual
  const all = options.map(([value, text]) => h('option', { value, selected: value === chosen }, text))
  const select = h('select', { id, onchange: ({ target }) => choose((target as HTMLSelectElement).value as T) }, all)
  return [chosen, h('span', { class: 'field' }, h('label', { for: id }, label), select)]
}

/**
 * Returns the first `most` items, so that the page stays quick, and a button "Show all" followed by `text`. After a click, or if there are
 * no more items, it returns all items and no button.
 */
export function firstOf<T>(key: string, all: readonly T[], most: number, text: string): [readonly T[], Child] {
  const [isWhole, choose] = choice(`all of ${key}`, false)
  if (isWhole || all.length <= most) return [all, null]
  return [all.slice(0, most), h('button', { type: 'button', onclick: () => choose(true) }, `Show all ${text}`)]
}

/** Draws a collapsible block with the heading `summary`. Its content is only made when the reader opens it, or prints the page. */
export function folded(key: string, summary: string, content: () => Child, isUsuallyOpen = false): HTMLElement {
  const [isOpen, choose] = choice(`open ${key}`, isUsuallyOpen)
  const onclick = (event: Event): void => {
    event.preventDefault()
    choose(!isOpen)
  }
  const open = isOpen || paper.matches
  return h('details', { open }, h('summary', { onclick }, summary), open && content())
}
