# shellcheck shell=bash disable=SC2154 # bin/kintsugi sets $home, $artifacts and $jars.
# Finds and creates the JDK's ahead-of-time class caches. KIND is `node` or `cli`. Any failure only
# leaves the start slower. Meant to be sourced. See docs/design/start.md.

# Sets $cache_name, which changes with the jars, the runtime and the options, because the JVM may miss
# such a change. Also sets $cache_directory, where this user creates caches, and $jar_owner.
locate_cache() {
  local inputs
  inputs=$(stat -Lc '%u %n %s %Y' "${jars[@]}" "$JAVA_HOME/lib/modules" "$home"/bin/{kintsugi,*.options} 2>/dev/null) \
    || return 1
  jar_owner=${inputs%% *}
  inputs=$(cksum <<<"$inputs")
  # Several installations may share a user's directory.
  cache_prefix=$1${home//[^A-Za-z0-9]/_}
  cache_name=$cache_prefix-${inputs%% *}.aot
  if [[ -O $artifacts && -w $artifacts ]]; then
    cache_directory=$artifacts/cache
  elif [[ -O /var/cache/kintsugi && -w /var/cache/kintsugi ]]; then
    cache_directory=/var/cache/kintsugi
  else
    cache_directory=${XDG_CACHE_HOME:-${HOME:-/nonexistent}/.cache}/kintsugi
  fi
}

# A cache is code. Tests that only this user, root and the owner of the jar can change the path.
is_protected() {
  local path=$1 paths=() entries owner mode
  [[ $path == /* ]] || return 1
  while [[ $path && $path != "$artifacts" ]]; do
    paths+=("$path")
    path=${path%/*}
  done
  entries=$(stat -Lc '%u %a' "${paths[@]}" 2>/dev/null) || return 1
  path=$1
  while read -r owner mode; do
    [[ $owner == 0 || $owner == "$EUID" || $owner == "$jar_owner" ]] || return 1
    # Others cannot replace an entry of a sticky directory, such as /tmp.
    ((!(8#$mode & 8#22))) || { ((8#$mode & 8#1000)) && [ -z "$path" ]; } || return 1
    path=
  done <<<"$entries"
}

# Sets $cache to the usable cache of KIND, or fails. An empty file records a failed attempt.
find_cache() {
  # The JVM refuses to combine these options with a cache.
  [[ ! "${JDK_JAVA_OPTIONS:-} ${JAVA_TOOL_OPTIONS:-} ${_JAVA_OPTIONS:-}" =~ -Xshare|AOTCache|AOTMode|SharedArchive|ClassList|ArchiveClasses ]] \
    && locate_cache "$1" || return 1
  for cache in {"$artifacts/cache","$cache_directory"}/"$cache_name"; do
    [[ -s $cache && -r $cache ]] && is_protected "$cache" && return 0
  done
  return 1
}

# Prints the MiB that a training run may use: at most half of the limit of any enclosing cgroup.
spare_memory_mib() {
  local spare controllers group file limit
  spare=$(sed -n 's/^MemAvailable: *\([0-9]*\).*/\1/p' /proc/meminfo)
  while IFS=: read -r _ controllers group; do
    [[ $controllers == "" || $controllers == memory ]] || continue
    group=${group%/}/
    while [[ $group == */* ]]; do
      group=${group%/*}
      for file in "/sys/fs/cgroup/$controllers$group"/memory.{max,high,limit_in_bytes}; do
        [ -r "$file" ] && read -r limit <"$file" && [[ $limit != max ]] || continue
        spare=$((limit / 2048 < spare ? limit / 2048 : spare))
      done
    done
  done </proc/self/cgroup
  echo $((spare / 1024))
}

# Creates the cache of KIND in $cache_directory. Further arguments are options of flock. Fails with a
# message. The caller defines train_KIND, which passes the JVM's arguments to record_cache.
create_cache() (
  local needed_mib=1536 work
  give_up() {
    echo "kintsugi: cannot create the class cache $cache_directory/$cache_name: $*" >&2
    exit 1
  }
  [ "$1" = node ] || needed_mib=384
  umask 022
  [ "$(spare_memory_mib)" -ge $needed_mib ] || give_up "it needs $needed_mib MiB of spare memory"
  mkdir -p "$cache_directory" && [ -w "$cache_directory" ] && is_protected "$cache_directory" \
    || give_up "the directory must be writable by this user and no other"
  exec 9>>"$cache_directory/$cache_prefix.lock" && flock "${@:2}" 9 || give_up "the lock is not available"
  cache=$cache_directory/$cache_name
  [ ! -s "$cache" ] || ! is_protected "$cache" || exit 0
  rm -f "$cache_directory/$cache_prefix"-*
  # The attempt is recorded first, because it may end with SIGKILL.
  : >"$cache" && work=$(mktemp -d) || give_up "there is no space"
  # A PostgreSQL that is left behind stops within a minute once its directory is gone.
  trap 'rm -rf "$work" "$cache.tmp"' EXIT
  # As root, a node may run PostgreSQL under another account.
  chmod go+x "$work"
  cd "$work" || exit
  echo 1000 2>/dev/null >/proc/self/oom_score_adj
  # The JVM does not notice that a cache is incomplete.
  "train_$1" >log 2>&1 9>&- && grep -q 'AOTCache creation is complete' log \
    || give_up "the training run failed:"$'\n'"$(grep -v '\[aot' log | tail -n 20)"
  install -m 0644 cache.aot "$cache.tmp" && sync "$cache.tmp" && mv "$cache.tmp" "$cache" \
    || give_up "there is no space"
)

# Runs a JVM without the user's settings.
record_cache() {
  env -i PATH="$PATH" HOME="$PWD" LC_CTYPE="$LC_CTYPE" KINTSUGI_HOME="$home" KINTSUGI_VERTICLES="$home/verticles.json" \
    MALLOC_ARENA_MAX=2 timeout --foreground -k 30 600 "$JAVA_HOME/bin/java" -XX:AOTCacheOutput=cache.aot "$@"
}

# Call this after find_cache has failed. The second argument is the number of seconds for which this
# process must run first, so that the training run neither delays its start nor follows a failed one.
create_cache_in_background() {
  # A process with KINTSUGI_PARENT must leave nothing behind.
  [[ ${cache_name:-} && -z ${KINTSUGI_NO_BUILD:-}${KINTSUGI_PARENT:-} ]] || return 0
  (
    # In a process group of its own, it outlasts Ctrl-C.
    set +e -m
    (
      for ((second = 0; second < $2; second++)); do
        sleep 1
        kill -0 $$ || exit
      done
      # The home of a service account may be a node's data directory.
      [[ $cache_directory != "${HOME:-}"/.cache/* || ! -e ${HOME:-}/node.lock ]] || exit
      # A failed attempt is repeated after a week.
      [ -z "$(find "$cache_directory/$cache_name" -mtime -7)" ] || exit
      renice -n 19 -p $BASHPID
      ionice -c 3 -p $BASHPID
      create_cache "$1" --nonblock
    ) &
  ) </dev/null >/dev/null 2>&1
}
