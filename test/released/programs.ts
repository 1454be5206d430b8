/** The programs in programs/ were written against releases. Never edit them: each must compile and print "ok". */

import { readdirSync } from 'node:fs'

export const PROGRAMS: readonly string[] = readdirSync(new URL('programs', import.meta.url))
