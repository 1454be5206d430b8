/** The time in which a run was alive. Pure. */

/** From the start of a run to its last sign of life: Unix time, ms. */
export interface Life {
  readonly from: number
  readonly until: number
}
