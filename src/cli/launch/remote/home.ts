/** Paceline's folder on a host, for the program and for runs: the first of a few fixed places in which a program can be stored and run. */

import { randomUUID } from 'node:crypto'
import { HostError } from '../../../shared/system/host-error.ts'
import type { Host } from './host.ts'
import { askHost } from './survey.ts'

/** Space for the program and the files that it unpacks, and for the logs of a run alone. */
const PROGRAM_MIB = 300
const RUN_MIB = 16

/**
 * Names the places, and defines `each_home FUNCTION`, which calls it with each that may have files of this user. /var/tmp survives a
 * reboot, but anybody could have made a folder with our name there.
 */
export const HOMES = `
uid=$(grep ^Uid: /proc/self/status | cut -f 3)
cache=\${XDG_CACHE_HOME:-\${HOME:+$HOME/.cache}}
usual_home=\${cache:+$cache/paceline} spare_home=/var/tmp/paceline-$uid
is_own() {
  [ "$1" != "$spare_home" ] || [ ! -L "$1" ] || return 1
  [ -O "$1" ] && case $(ls -ldL "$1") in d????-??-*) ;; *) false;; esac
}
each_home() {
  [ -z "$PACELINE_HOME" ] || [ "$PACELINE_HOME" -ef "$usual_home" ] || [ "$PACELINE_HOME" -ef "$spare_home" ] || "$1" "$PACELINE_HOME"
  [ -z "$usual_home" ] || "$1" "$usual_home"
  if is_own "$spare_home"; then "$1" "$spare_home"; fi
}
`

/**
 * `$1`: version, `$2`: a name that no other host uses, `$3`: the number of places to skip, others: folders of the storage under test.
 * Prints "unfit" and the reason for each place up to the first good one, and then its facts.
 */
const CHOOSE = `
${HOMES}
version=$1 trial=trial.$2 skip=$3; shift 3
umask 077
why_unfit() {
  case $home in /*) ;; *) echo 'is not an absolute path'; return;; esac
  [ "$home" != "$spare_home" ] || for target; do
    target=$(cd "$target" 2> /dev/null && pwd -P || echo "$target")
    case $(cd /var/tmp && pwd -P)/paceline-$uid/ in "\${target%/}"/*) echo 'is below the target'; return;; esac
  done
  error=$(mkdir -p -m 700 "$home" 2>&1) || { echo "cannot be created (\${error##*: })"; return; }
  is_own "$home" || { echo 'belongs to another user, is a link, or is open to others'; return; }

  needed=${PROGRAM_MIB}
  [ ! -f "$home/$version/paceline" ] || needed=${RUN_MIB}
  free=$(df -Pk "$home" | tail -n 1 | { read -r _ _ _ kib _; echo $((kib / 1024)); })
  [ "$free" -ge $needed ] || { echo "has only $free of $needed MiB free"; return; }

  if ! error=$({ echo '#!/bin/sh' | cat > "$home/$trial"; } 2>&1); then echo "cannot be written (\${error##*: })"
  elif ! { chmod 700 "$home/$trial" && "$home/$trial"; }; then echo 'allows no programs (noexec)'; fi
  rm -f "$home/$trial"
}
for home in \${PACELINE_HOME:+"$PACELINE_HOME"} "$usual_home" "$spare_home"; do
  skip=$((skip - 1))
  [ $skip -lt 0 ] || continue
  [ -n "$home" ] || { echo 'unfit HOME is empty'; continue; }
  why=$(why_unfit "$@")
  [ -z "$why" ] || { echo "unfit $home $why"; continue; }

  [ "$home" != "$spare_home" ] || chmod 700 "$home"
  echo "home $home"
  [ -x "$home/$version/paceline" ] && { touch "$home/$version"; echo 'installed yes'; }
  break
done
exit 0
`

export interface Home {
  /** Folder for the program and for runs. */
  readonly home: string
  /** Whether it has this version of the program. */
  readonly isInstalled: boolean
  /** Each earlier place, with the reason why it isn't used. */
  readonly unfit: readonly string[]
}

/**
 * Chooses and creates Paceline's folder on a host: the first of PACELINE_HOME, the user's cache and /var/tmp in which the program can be
 * stored and run. `storage`: the local paths that the plan works on. `known`: one reason for each of the first candidates that has failed
 * already; those are skipped. Throws a PacelineError `HOST_UNUSABLE` if no candidate is left.
 */
export async function chooseHome(
  host: Host,
  version: string,
  storage: readonly string[],
  known: readonly string[] = [],
): Promise<Home> {
  const all = await askHost(host, CHOOSE, [version, randomUUID(), String(known.length), ...storage])
  const [home] = all('home')
  const unfit = [...known, ...all('unfit')]
  if (home !== undefined) return { home, isInstalled: all('installed').length > 0, unfit }

  const cure = 'set PACELINE_HOME on the host to a folder of your own, such as at the top of ~/.bashrc'
  throw new HostError('HOST_UNUSABLE', host.target, `no folder for the program: ${unfit.join(', and ')}; ${cure}`)
}
