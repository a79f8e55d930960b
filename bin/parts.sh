# shellcheck disable=SC2034 # It shares variables with the scripts that source it.
# The options of bin/torture and bin/verify that divide a long run and continue it. Meant to be sourced.

part=1 parts=1 resume=false

# Reads --part I/N and --resume, and leaves the other arguments in the array `arguments`.
read_part_options() {
  arguments=()
  while [ $# -gt 0 ]; do
    case $1 in
      --resume) resume=true ;;
      --part)
        [[ ${2:-} =~ ^([1-9][0-9]*)/([1-9][0-9]*)$ ]] || return 1
        part=${BASH_REMATCH[1]} parts=${BASH_REMATCH[2]}
        [ "$part" -le "$parts" ] || return 1
        shift
        ;;
      *) arguments+=("$1") ;;
    esac
    shift
  done
}

# Prints the lines of the input that belong to the chosen part: every Nth, starting with the Ith.
lines_of_part() {
  awk -v part="$part" -v parts="$parts" '(NR - 1) % parts == part - 1'
}
