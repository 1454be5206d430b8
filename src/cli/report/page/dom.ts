/** Creates elements without markup, so that names from plans and peers are always text, never HTML. */

export type Child = Node | string | number | null | false

export type Attributes = Record<
  string,
  string | number | boolean | null | ((event: Event) => void) | Record<string, string>
>

/** A part of the page that is created once, and updated with each new report. */
export interface Part<Data> {
  readonly element: HTMLElement
  update(data: Data): void
}

/** Creates an element. `on...` adds a listener, `style` sets properties, `true` and `false` switch an attribute. */
export function h<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Attributes = {},
  ...children: (Child | Child[])[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) {
    if (value === null || value === false) continue
    if (typeof value === 'function') element.addEventListener(name.slice(2), value)
    else if (typeof value === 'object') {
      for (const [property, text] of Object.entries(value)) element.style.setProperty(property, text)
    } else element.setAttribute(name, value === true ? '' : isolated(String(value)))
  }
  append(element, children.flat())
  return element
}

/**
 * Text from right to left, and characters that change the direction of text. They must not turn around the sentence that
 * they are part of.
 */
const RIGHT_TO_LEFT = /[\u0590-\u08ff\u200e\u200f\u202a-\u202e\u2066-\u2069\ufb1d-\ufdff\ufe70-\ufefc]/
const TURNED = new RegExp(`(${RIGHT_TO_LEFT.source}(?:[^A-Za-z\\n]*${RIGHT_TO_LEFT.source})*)`)

export function append(element: Element, children: readonly Child[]): void {
  for (const child of children) {
    if (child === null || child === false) continue
    if (child instanceof Node) element.append(child)
    else element.append(...textNodes(String(child)))
  }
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

/** The same for texts without elements, such as titles and those in charts. */
export function isolated(text: string): string {
  return RIGHT_TO_LEFT.test(text) ? text.replace(new RegExp(TURNED, 'g'), '\u2068$1\u2069') : text
}

export function fill(element: Element, ...children: (Child | Child[])[]): void {
  element.replaceChildren()
  append(element, children.flat())
}

/** "12 ms" with the unit in smaller letters. */
export function withUnit(text: string): (string | HTMLElement)[] {
  const at = text.indexOf(' ')
  return at === -1 ? [text] : [text.slice(0, at), h('small', {}, ` ${text.slice(at + 1)}`)]
}

/** A section of the page with its heading. */
export function section(id: string, title: string, ...content: (Child | Child[])[]): HTMLElement {
  const heading = `${id}-title`
  return h('section', { id, 'aria-labelledby': heading }, h('h2', { id: heading }, title), ...content)
}

let used = 0

/** An ID that is unique on the page. */
export function newId(prefix: string): string {
  used += 1
  return `${prefix}-${used}`
}

/** A group of buttons, one of them pressed. */
export function choiceOf<T extends string>(
  label: string,
  choices: readonly (readonly [T, string])[],
  chosen: T,
  onChoose: (choice: T) => void,
): HTMLElement {
  const buttons = choices.map(([value, text]) =>
    h(
      'button',
      {
        type: 'button',
        'aria-pressed': String(value === chosen),
        onclick: () => {
          for (const [at, button] of buttons.entries()) {
            button.setAttribute('aria-pressed', String(choices[at]?.[0] === value))
          }
          onChoose(value)
        },
      },
      text,
    ),
  )
  return h('div', { class: 'choice', role: 'group', 'aria-label': label }, buttons)
}

/**
 * A drop-down list. Its options are only replaced if they changed, so that an open list stays open on a live page.
 */
export function selectOf(
  label: string,
  onChoose: (choice: string) => void,
): { element: HTMLElement; update(options: readonly (readonly [string, string])[], chosen: string): void } {
  const id = newId('select')
  const select = h('select', { id, onchange: () => onChoose(select.value) })
  let offered = ''
  return {
    element: h('span', { class: 'field' }, h('label', { for: id }, label), select),
    update(options: readonly (readonly [string, string])[], chosen: string) {
      const offers = JSON.stringify(options)
      if (offers !== offered) {
        fill(
          select,
          options.map(([value, text]) => h('option', { value }, text)),
        )
      }
      offered = offers
      select.value = chosen
    },
  }
}

/** Folded content, such as a table with the content of a picture. */
export function folded(summary: string, ...content: (Child | Child[])[]): HTMLElement {
  const details = h('details', { ontoggle: () => unfold(details) }, h('summary', {}, summary), ...content)
  return details
}

const UNFOLD = 'unfold'

/** Tells the content of an element that it can be seen now. */
export function unfold(element: Element): void {
  for (const part of element.querySelectorAll('.scroll')) part.dispatchEvent(new Event(UNFOLD))
}

export function onUnfold(element: Element, listener: () => void): void {
  element.addEventListener(UNFOLD, listener)
}
