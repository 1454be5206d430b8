/** The bar at the top of every page: name, links to the sections, theme. */

import { type Child, h } from '../dom.ts'
import { themeButton } from '../theme.ts'

/** Draws the bar at the top of a page: the logo, the links to the sections (`nav`), and the button for the theme. */
export function topBar(nav: Child = null, theme: Child = themeButton()): HTMLElement {
  const logo = h('span', { class: 'logo', 'aria-hidden': 'true' }, h('i'), h('i'), h('i'))
  return h('div', { class: 'bar' }, h('span', { class: 'brand' }, logo, 'paceline'), nav, theme)
}
