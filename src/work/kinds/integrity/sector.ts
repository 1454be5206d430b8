/** The part of an object that has a label and a checksum of its own. It isn't in data.ts, so that the lanes' threads load no schemas. */
export const SECTOR_BYTES = 512
