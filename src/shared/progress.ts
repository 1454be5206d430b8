/** Hears what long work is doing, and how much of that is done, from 0 to 1. */
export type Progress = (what: string, share: number) => void
