/** The kinds of histories, and how many of each the gate and the night play: `npm run lab -- sim --set gate`. */

/** Flags of main.ts. */
export const TRAITS = ['groups', 'paths', 'restarts', 'editions', 'silences', 'ends', 'large'] as const

export type Trait = (typeof TRAITS)[number]

export interface Row {
  readonly traits: readonly Trait[]
  readonly gate: number
  readonly night: number
}

export const SETS: readonly Row[] = [
  { traits: [], gate: 300, night: 5000 },
  { traits: ['paths'], gate: 0, night: 300 },
  { traits: ['groups'], gate: 100, night: 2000 },
  { traits: ['restarts'], gate: 150, night: 3000 },
  { traits: ['editions'], gate: 100, night: 2000 },
  { traits: ['editions', 'restarts'], gate: 100, night: 2000 },
  { traits: ['editions', 'silences'], gate: 100, night: 2000 },
  { traits: ['editions', 'ends'], gate: 100, night: 1000 },
  { traits: ['editions', 'silences', 'ends'], gate: 50, night: 1000 },
  { traits: ['large'], gate: 0, night: 800 },
  { traits: ['large', 'paths'], gate: 0, night: 100 },
  { traits: ['large', 'editions', 'restarts'], gate: 50, night: 500 },
  { traits: ['large', 'editions', 'silences'], gate: 0, night: 500 },
  { traits: ['large', 'groups'], gate: 0, night: 500 },
]
