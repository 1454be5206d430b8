/** Creates elements without markup, so that names from plans and peers are always text, never HTML. */

export type Child = Node | string | number | null | false | undefined | readonly Child[]

export type Attributes = Record<
  string,
  string | number | boolean | null | ((event: Event) => void) | Record<string, string>
>

/** Creates an element. `on...` adds a listener, `style` sets properties, `true` and `false` switch an attribute. */
export function h<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Attributes = {},
  ...children: Child[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) {
    if (value === null || value === false) continue
    if (typeof value === 'function') Object.assign(element, { [name]: value })
    else if (typeof value === 'object') {
      for (const [property, text] of Object.entries(value)) element.style.setProperty(property, text)
    } else element.setAttribute(name, value === true ? '' : isolateRightToLeft(String(value)))
  }
  append(element, children)
  return element
}

/**
 * Text from right to left, and characters that change the direction of text. They must not turn around the sentence that
 * they are part of.
 */
const RIGHT_TO_LEFT = /[\u0590-\u08ff\u200e\u200f\u202a-\u202e\u2066-\u2069\ufb1d-\ufdff\ufe70-\ufefc]/
const TURNED = new RegExp(`(${RIGHT_TO_LEFT.source}(?:[^A-Za-z\\n]*${RIGHT_TO_LEFT.source})*)`)

function append(element: Element, child: Child): void {
  if (child instanceof Node) element.append(child)
  else if (Array.isArray(child)) for (const one of child) append(element, one)
  // A missing child keeps its place, so that a redraw finds the later ones where they were.
  else element.append(...textNodes(child === false ? '' : String(child ?? '')))
}

function textNodes(text: string): (Node | string)[] {
  if (!RIGHT_TO_LEFT.test(text)) return [text]
  return text.split(TURNED).map((part, at) => {
    if (at % 2 === 0) return part
    const isolate = document.createElement('bdi')
    isolate.textContent = part
    return isolate
  })
}

/**
 * Wraps the right-to-left parts of a text in Unicode isolates, so that they don't turn around the sentence. It is for texts without
 * elements, such as titles and those in charts.
 */
export function isolateRightToLeft(text: string): string {
  return RIGHT_TO_LEFT.test(text) ? text.replace(new RegExp(TURNED, 'g'), '\u2068$1\u2069') : text
}

/** Replaces all children of the element. */
export function fill(element: Element, ...children: Child[]): void {
  element.replaceChildren()
  append(element, children)
}

/** Splits a text such as "12 ms" into its value and an element that shows the unit in smaller letters. */
export function withUnit(text: string): (string | HTMLElement)[] {
  const at = text.indexOf(' ')
  return at === -1 ? [text] : [text.slice(0, at), h('small', {}, ` ${text.slice(at + 1)}`)]
}

/** A section of the page with its heading. */
export function section(id: string, title: string, ...content: Child[]): HTMLElement {
  const heading = `${id}-title`
  return h('section', { id, 'aria-labelledby': heading }, h('h2', { id: heading }, title), ...content)
}

/** Creates an unordered list with the CSS class `kind`. Without items it returns false, which draws nothing. */
export function list(kind: string, items: readonly Child[]): Child {
  const entries = items.map((item) => h('li', {}, item))
  return items.length > 0 && h('ul', { class: kind }, entries)
}

/** Creates a paragraph in the muted text colour. */
export function muted(text: string): HTMLElement {
  return h('p', { class: 'muted' }, text)
}

/** Formats a share of 0..1 as a CSS percentage: "12.500%". */
export function percent(share: number): string {
  return `${(100 * share).toFixed(3)}%`
}
