/**
 * Makes a login safe without a terminal. There, ssh answers each question with an empty password, and three of these can lock an account.
 * Flags don't reach the ssh of a jump host, but variables do. So `SSH_ASKPASS` and `SHELL` name two small programs.
 */

import { randomUUID } from 'node:crypto'
import { quoted, type Route, usesAskpass } from './route.ts'

/** What a login prints if it can't be made safe. */
export const NO_HELPERS = 'no temp folder on this machine lets ssh run a script'

/** What a login prints if the configuration starts an ssh that can't be made safe. */
export const UNSAFE_SSH = 'starts ssh through sudo or env -i, where it could send empty passwords'

/** In the folder of the helpers: why a question of ssh got no answer. */
export const REFUSAL_FILE = 'refusal'

/**
 * `$1`: a question of ssh. The user's own program may answer each question once: a second time means that the answer was wrong. Without
 * an answer, this ends the ssh that has asked. The reason goes into a file, because ssh may hide the messages of a jump host.
 */
const ASK = `#!/bin/sh
here=\${0%/*}
case $1 in
  *'you want to continue connecting'* | 'Accept updated hostkeys'*) echo no; exit;;
esac
# A notice or a confirmation, which no server gets.
if [ -n "$SSH_ASKPASS_PROMPT" ]; then exec "\${PACELINE_ASKPASS:-false}" "$1"; fi

if [ -z "$PACELINE_ASKPASS" ]; then why='it asks for a password or a code'
elif ! mkdir "$here/$PPID $(printf %s "$1" | cksum)" 2> /dev/null; then why='the password from SSH_ASKPASS is wrong'
elif answer=$("$PACELINE_ASKPASS" "$1"); then printf '%s\\n' "$answer"; exit
else why='SSH_ASKPASS gave no password'
fi

case $1 in
  # This only skips a key.
  'Enter passphrase for '*) exit 1;;
  '('*@*') '*) who=\${1%%)*}; who="\${who#?}: ";;
  *"'s password: ") who="\${1%?s?password:?}: ";;
  *) who=;;
esac
printf '%sPermission denied (%s).\\n' "$who" "$why" >> "$here/${REFUSAL_FILE}"
# If ssh has ended meanwhile, the parent is another process, and the echo fails.
echo && kill -s KILL $PPID
`

/**
 * ssh starts each ProxyJump and ProxyCommand as `$SHELL -c "exec COMMAND"`. If that is another ssh, it gets our flags, and loses a -q,
 * which would make a refusal look like a drop. The user's shell then runs it, unless that is the shell of a service account.
 *
 * `sudo` and `env -i` remove our variables, so their ssh gets BatchMode, unless it has a source of passwords. A `Match exec` of that kind
 * is refused instead, because each session runs it again, without this shell. So is a command that names a script with such an ssh.
 */
const PROXY_SHELL = `#!/bin/sh
shell=$PACELINE_SHELL
unsafe='(^|[[:space:]/;&|(])(sudo|doas|env +(-i|-|--ignore-environment)) (.*[ /])?ssh '
refuse() { echo "$1 ${UNSAFE_SSH}" >> "\${0%/*}/${REFUSAL_FILE}"; exit 1; }
set -f
for word in $(printf %s "$2" | tr '\\042\\047;&|()' ' '); do
  case $word in '~/'*) word=$HOME\${word#?};; esac
  [ -f "$word" ] || word=$(command -v -- "$word")
  [ -f "$word" ] && [ "$(head -c 2 "$word" 2> /dev/null)" = '#!' ] || continue
  code=$(grep -v '^[[:space:]]*#' "$word")
  printf %s "$code" | grep -Eqi 'BatchMode|ASKPASS|sshpass' && continue
  printf %s "$code" | grep -Eq "$unsafe" && refuse "the script $word"
done
if printf %s "$2" | grep -Eq "$unsafe"; then
  case $2 in
    *[Bb]atch[Mm]ode* | *ASKPASS* | *sshpass*) ;;
    'exec '*) set -- "$1" "$(printf %s "$2" | sed 's#\\([ /]ssh\\) #\\1 -oBatchMode=yes #')";;
    *) refuse 'a Match exec';;
  esac
fi
case $2 in 'exec '*) ;; *) SHELL=$shell exec "$shell" "$@";; esac
case $shell in */false | */nologin) shell=/bin/sh;; esac

line=\${2#exec }
program=\${line%% *}
[ "\${program##*/}" = ssh ] || SHELL=$shell exec "$shell" "$@"

words="\${line#"$program"} "
case $words in *' -q'*' -W'* | *' -W'*' -q '*) words=$(printf %s "$words" | sed 's/ -q / /');; esac
exec "$shell" -c "exec $program $PACELINE_HOP_FLAGS$words"
`

/**
 * Returns shell code that defines the function `unattended`, which makes an ssh login safe without a terminal. That function sets the
 * variables for two helper programs, or fails. It puts the programs into a new folder `$helpers`, below `$1` unless that is mounted with
 * noexec. The caller gives `$batch` to ssh, reads `REFUSAL_FILE` after it, and removes the folder once each ssh has ended.
 * With a `DISPLAY`, each version of ssh uses `SSH_ASKPASS`, but only without a terminal. So a ProxyCommand with sshpass still works.
 */
export function unattendedFunction({ gateway, hopFlags }: Pick<Route, 'gateway' | 'hopFlags'>): string {
  const askpass = usesAskpass() ? process.env.SSH_ASKPASS || 'ssh-askpass' : ''
  const isBatchEnough = gateway === null && !usesAskpass()
  return `
unattended() {
  batch=
  for place in "$1" "$TMPDIR" "$XDG_RUNTIME_DIR" /var/tmp "$HOME"; do
    helpers=$place/pl-ask-${randomUUID()}
    [ -n "$place" ] && mkdir -m 700 "$helpers" 2> /dev/null || continue
    if printf %s ${quoted(ASK)} > "$helpers/ask" &&
      printf %s ${quoted(PROXY_SHELL)} > "$helpers/shell" &&
      chmod u+x "$helpers/ask" "$helpers/shell" && SSH_ASKPASS_PROMPT=check PACELINE_ASKPASS=true "$helpers/ask"
    then
      export PACELINE_ASKPASS=${quoted(askpass)} PACELINE_SHELL="\${SHELL:-/bin/sh}"
      export PACELINE_HOP_FLAGS=${quoted(hopFlags.join(' '))}
      export SSH_ASKPASS="$helpers/ask" SHELL="$helpers/shell" DISPLAY="\${DISPLAY:-none}"
      unset SSH_ASKPASS_REQUIRE SSH_ASKPASS_PROMPT
      return
    fi 2> /dev/null
    rm -rf "$helpers"
  done
  helpers=
  ${isBatchEnough ? 'batch=-oBatchMode=yes' : `echo '${NO_HELPERS}' >&2; return 1`}
}
`
}
