/** What a validation does to objects. */

import type { Effects } from '../../inventory/effects.ts'
import type { ValidationWork } from '../../types.ts'

/** Returns the effects of a validation: it changes no objects, but writes markers that show which agents share a folder. */
export function effectsOfValidation({ marked = [], store }: ValidationWork): Effects {
  return { marks: marked.map((folder) => ({ folder, provesTarget: true, store })) }
}
