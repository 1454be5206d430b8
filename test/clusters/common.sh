# What guest.sh and storage.sh share. They set `self` (the script that was called) and `dir` (its state folder).

PATH=$PATH:/usr/sbin:/sbin

fail() {
  echo "$*" >&2
  exit 2
}

# Prints the comment at the top of each file.
usage() {
  for file in "$@"; do sed -n '/^#!/d; /^#/!q; p' "$file"; done
  exit 2
}

# Installs Debian's packages if they are missing.
need() { "${self%/*}/hosts.sh" need "$@"; }

# Repeats a command until it succeeds.
await() {
  local end=$((SECONDS + 180))
  until "$@" &>/dev/null; do
    ((SECONDS < end)) || fail "timeout: $*; see $dir"
    sleep 0.1
  done
}

# The lab's first process, whose arguments name the state folder. A number that another process has got in the meantime doesn't count.
lab_pid() {
  local pid
  pid=$(cat "$dir/pid" 2>/dev/null) && grep -qaF "$dir/" "/proc/$pid/cmdline" 2>/dev/null && echo "$pid"
}

lab_ended() { ! lab_pid; }
