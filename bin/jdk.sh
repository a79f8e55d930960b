# shellcheck shell=bash
# Sourced by the other scripts. The find functions set JAVA_HOME to a Java 25 installation.

# The JDK encodes file names according to the locale, so that must be UTF-8. It reports errno only as
# the C library's text, so that must be English. One category that is not installed would make the
# JDK ignore all others.
use_neutral_locale() {
  local candidate own=${LC_ALL:-${LC_CTYPE:-${LANG:-C}}}
  export LANG=C
  unset LANGUAGE "${!LC_@}" 2>/dev/null
  export LC_CTYPE=C.UTF-8
  for candidate in C.UTF-8 "$own" en_US.UTF-8; do
    if [ "$(env LC_CTYPE="$candidate" locale charmap 2>/dev/null)" = UTF-8 ]; then
      LC_CTYPE=$candidate
      break
    fi
  done
}
use_neutral_locale

# The argument is the tool that the installation must contain. Only JAVA25_HOME overrides the
# runtime that a release includes.
find_java_home() {
  local candidate on_path bundled=${BASH_SOURCE[0]%/bin/jdk.sh}/runtime
  on_path=$(readlink -f "$(command -v java)" 2>/dev/null) || true
  for candidate in "${JAVA25_HOME:-}" "$bundled" "${JAVA_HOME:-}" /usr/lib/jvm/temurin-25-jdk* \
      /usr/lib/jvm/*-25-* /usr/lib/jvm/*25* "${HOME:-}"/.sdkman/candidates/java/25* /opt/*jdk*25* \
      "${on_path%/bin/java}"; do
    if [ -n "$candidate" ] && [ -x "$candidate/bin/$1" ] \
        && grep -q '^JAVA_VERSION="25' "$candidate/release" 2>/dev/null; then
      export JAVA_HOME=$candidate
      return 0
    fi
  done
  return 1
}

find_jdk25() {
  find_java_home javac || { echo "kintsugi: no JDK 25 found; install one or set JAVA25_HOME" >&2; return 1; }
}

find_java_runtime() {
  find_java_home java || { echo "kintsugi: no Java 25 runtime found; install one or set JAVA_HOME" >&2; return 1; }
}
