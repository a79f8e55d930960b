# Sourced through BASH_ENV so that workflow.sh can run unmodified. Interrupts `watch`, which never
# exits, and waits for the watched job. Prints a marker before each command so that the test can
# split the output.
watch() {
  timeout --foreground -s INT "${WATCH_SECONDS:-5}" watch "$@"
  until eval "${1%%|*}" | grep -qE '"status": ?"(Completed|Cancelled|Failed|Unrecoverable)"'; do
    sleep 0.2
  done
}
announce() {
  printf '\n@@@ scan=%s heal=%s @@@ %s\n' "${SCAN_ID:-}" "${HEAL_ID:-}" "$1"
}
trap 'announce "${BASH_COMMAND//$'"'\\n'"'/ }"' DEBUG
trap 'trap - DEBUG; announce end' EXIT
