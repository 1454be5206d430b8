/** Makes a line that keeps its sentence and its advice apart, so that a view can leave out what another line says. Pure. */

import { withAdvice } from '../../criteria/mod.ts'
import type { Said, SaidLine } from '../shown.ts'

/** Joins the parts, and keeps them beside the text. */
export function lineOf(said: Said): SaidLine {
  const { text, beforeAdvice = '', advice, afterAdvice = '' } = said
  return { text: withAdvice({ text: text + beforeAdvice, advice }) + afterAdvice, said }
}
