# Finds the node's ports from another process of its container. Meant to be sourced.

# Prints the value of an option in the form that `kintsugi server` passes, or nothing.
node_option() {
  { grep -hzoP -- "^--$1=\K.*" /proc/[0-9]*/cmdline 2>/dev/null || true; } | tr '\0' '\n' | sed -n 1p
}

runs_as_minio() {
  [ -n "$(node_option volume)" ]
}

scheme() {
  if [ "$(node_option tls)" = off ]; then echo http; else echo https; fi
}

s3_url() {
  local host
  host=$(node_option listen)
  [[ $host != *:* ]] || host=[$host]
  echo "$(scheme)://${host:-localhost}:$(node_option s3-port)"
}
