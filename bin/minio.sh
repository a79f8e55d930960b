# shellcheck disable=SC2154 # bin/kintsugi sets $home.
# `kintsugi server`: translates the command line and the variables of MinIO's server, and of Bitnami's
# image, to those of a node, and starts that as the owner of the volumes. The node decides all about
# what is on them; see VolumeStart. Meant to be sourced. See docs/how-to/replace-minio.md.

STORE=kintsugi_store
CLUSTER_ADVICE="run one container with all disks, as in 'server /data{1...4}', or set up a cluster as in docs/how-to/run-a-cluster.md."

refuse() {
  echo "kintsugi: $*" >&2
  exit 2
}

print_server_usage() {
  cat <<'TEXT'
Usage: kintsugi server [--address [HOST]:PORT] [--console-address [HOST]:PORT] [--certs-dir DIR]
                       [--accept-risk NAME] DIR...

Takes the arguments of MinIO's server and runs `kintsugi serve`, with S3 on port 9000, the dashboard on
9001 and all state in the given directories. Needs MINIO_ROOT_USER and MINIO_ROOT_PASSWORD.
See docs/how-to/replace-minio.md.
TEXT
}

# Sets $value to the first of the named MINIO_ variables that is not empty, and marks them as used.
take() {
  local name variable
  value=
  for name; do
    variable=MINIO_$name
    value=${value:-${!variable:-}}
    used+=" $variable "
  done
}

is_on() {
  [[ ${1,,} =~ ^(on|true|t|yes|1|enabled?)$ ]]
}

is_off() {
  [[ ${1,,} =~ ^(off|false|f|no|0|disabled?)$ ]]
}

# Tests that no user but root can change what an absolute path leads to.
is_controlled_by_root() {
  local steps
  steps=$(namei -l -- "$1") \
    && ! grep -qvE '^f: |^-|^(l.{9}|d....-..-.|d.{8}[tT]) +root |^d.{7}-. +root +root ' <<<"$steps"
}

# The arguments are an absolute path and what it has led to. With a link, the node's user could make
# root read any file for it, or start the next node as root.
check_links() {
  [[ $UID != 0 || $1 == "$2" ]] || is_controlled_by_root "$1" \
    || refuse "$1 leads through a link that another user than root could have made; name its target instead."
}

# Sets $value to the content of a file. Checks the open file, since a running node can swap the path.
read_file() {
  local path
  path=$(realpath -ms -- "$1")
  # shellcheck disable=SC2094 # Nothing is written.
  {
    check_links "$path" "$(readlink /proc/self/fd/0)"
    value=$(cat)
  } <"$path"
}

# Like read_file, for UTF-8 with or without a byte order mark. The node cannot read the file for us,
# since it may be open only to root.
read_text() {
  read_file "$1"
  iconv -f UTF-8 -t UTF-8 <<<"$value" >/dev/null 2>&1 || refuse "$1 is not UTF-8 text; save it as UTF-8."
  value=${value#$'\xef\xbb\xbf'}
}

# Tells the node of a file whose change needs another translation, and so a real restart.
note_file() {
  options+=("--translated-file=$(realpath -ms -- "$1")")
}

read_arguments() {
  local option
  while [ $# -gt 0 ]; do
    [[ $1 != -*=* ]] || set -- "${1%%=*}" "${1#*=}" "${@:2}"
    option=$1
    [[ $option != -[a-z][a-z]* ]] || option=-$option
    case $option in
      --address | --console-address | --certs-dir | -S | --config-dir | -C | --accept-risk)
        [ $# -gt 1 ] || refuse "$option needs a value."
        case $option in
          --address) address=$2 ;;
          --console-address) console_address=$2 ;;
          --certs-dir | -S) certs=$2 ;;
          --accept-risk) export KINTSUGI_ACCEPT_RISK=${KINTSUGI_ACCEPT_RISK:-},$2 ;;
          *) certs=${certs:-$2/certs} ;;
        esac
        shift
        ;;
      --json) export KINTSUGI_LOG_FORMAT=json ;;
      --quiet | -q | --anonymous | --compat | --no-compat) ignored+=("$option") ;;
      --help | -h) print_server_usage && exit ;;
      --ftp | --sftp) refuse "There is no FTP or SFTP server; remove $option, and put 'rclone serve' in front of the S3 port." ;;
      -*) refuse "The option $option is not supported; use --address, --console-address and --certs-dir, or 'kintsugi serve'." ;;
      *) add_volumes "$1" ;;
    esac
    shift
  done
}

# Expands /data{1...4}.
add_volumes() {
  local ellipsis='^([^{]*)\{([0-9]{1,3}|[a-z])\.\.\.([0-9]{1,3}|[a-z])\}(.*)$' prefix suffix item
  [[ $1 != *://* ]] || refuse "Distributed MinIO is not supported; $CLUSTER_ADVICE"
  if [[ $1 =~ $ellipsis ]]; then
    prefix=${BASH_REMATCH[1]} suffix=${BASH_REMATCH[4]}
    for item in $(eval "echo {${BASH_REMATCH[2]}..${BASH_REMATCH[3]}}"); do
      add_volumes "$prefix$item$suffix"
    done
    return
  fi
  [[ $1 != *[{}]* && -n $1 ]] || refuse "'$1' is not a directory or a range; write a range with three dots, as in /data{1...4}."
  [[ $1 != [\~\$\"\']* || -e $1 ]] || refuse "$1 begins with a character that only a shell would replace; write the full path."
  item=$(realpath -m -- "$1")
  check_links "$(realpath -ms -- "$1")" "$item"
  [[ " ${volumes[*]} " != *" $item "* ]] || refuse "$item is given twice; name each directory once."
  volumes+=("$item")
}

# Sets $value to what follows the = of a line. The arguments are the line's place, its variable and
# that text. MinIO knows no comment after a value, so in a credential one is ambiguous.
parse_value() {
  local character quoted='^[[:space:]]*("[^"]*"|'"'[^']*')"'[[:space:]]+#'
  value=$3
  if [[ $value =~ $quoted ]]; then
    value=${BASH_REMATCH[1]}
  elif [[ ! $value =~ ^[[:space:]]*[\"\'] ]]; then
    value=${value%%[[:space:]]#*}
  fi
  [[ $value == "$3" || ! $2 =~ ^MINIO_(ROOT_USER|ROOT_PASSWORD|ACCESS_KEY|SECRET_KEY)(_OLD)?$ ]] \
    || refuse "$1 has a # that MinIO takes as part of $2; move the comment to its own line, or put quotes around the whole value."
  value=${value#"${value%%[![:space:]]*}"}
  value=${value%"${value##*[![:space:]]}"}
  if [[ $value == \"*\" || $value == \'*\' ]]; then
    value=${value:1:-1}
    return
  fi
  [[ $value != [\"\']* ]] || refuse "$1 does not end with the quote that opens its value; add it, or put the other kind of quotes around the value."
  for character in $'\xe2\x80\x98' $'\xe2\x80\x99' $'\xe2\x80\x9c' $'\xe2\x80\x9d' $'\xe2\x80\x9e' $'\xc2\xa0'; do
    [[ $value != "$character"* && $value != *"$character" ]] \
      || refuse "$1 has a curly quote or a no-break space around its value; remove it, or put straight quotes around the value."
  done
}

# As in MinIO, the file overrides the environment. It is not run as a script.
read_environment_file() {
  local file line name number=0
  local assignment='^[[:space:]]*(export[[:space:]]+)?([A-Za-z_][A-Za-z0-9_]*)[[:space:]]*=(.*)$'
  take CONFIG_ENV_FILE
  file=$value
  [ -n "$file" ] || return 0
  [ -f "$file" ] && [ -r "$file" ] || refuse "MINIO_CONFIG_ENV_FILE names $file, which cannot be read; mount it, or unset the variable."
  note_file "$file"
  read_text "$file"
  value=${value//$'\r\n'/$'\n'}
  while IFS= read -r line; do
    number=$((number + 1))
    [[ ! $line =~ ^[[:space:]]*([#\;]|$) ]] || continue
    [[ $line =~ $assignment ]] || refuse "Line $number of $file is not NAME=VALUE; correct it, or put # before it."
    name=${BASH_REMATCH[2]}
    if [[ $name == MINIO_* ]]; then
      parse_value "Line $number of $file" "$name" "${BASH_REMATCH[3]}"
      printf -v "$name" %s "$value"
    else
      ignored+=("$name in $file, from which only MINIO_ variables are read")
    fi
  done <<<"${value//$'\r'/$'\n'}"
}

# Sets $value. The arguments are the variable, its former name and its default file in /run/secrets.
take_secret() {
  local file
  take "$1_FILE" "$2_FILE"
  file=${value:-$3}
  [[ $file == /* || -f $file ]] || file=/run/secrets/$file
  [ -z "$value" ] || [ -r "$file" ] || refuse "MINIO_$1_FILE names a file that user $UID cannot read; mount it, or unset the variable."
  take "$1" "$2"
  [ -f "$file" ] || return 0
  note_file "$file"
  read_text "$file"
  value=$(sed -E 's/^\s+|\s+$//g' <<<"$value")
}

# MinIO's image sets these variables itself, and container managers keep them when the image changes.
# They count only if their file exists.
drop_image_defaults() {
  local default variable file
  for default in CONFIG_ENV=config.env {ACCESS_KEY,ROOT_USER}=access_key {SECRET_KEY,ROOT_PASSWORD}=secret_key \
    KMS_SECRET_KEY=kms_master_key; do
    variable=MINIO_${default%=*}_FILE file=${default#*=}
    [[ ${!variable:-} != "$file" || -e $file || -e /run/secrets/$file ]] || unset "$variable"
  done
}

# Sets $root_user, $root_password and $previous_password, which may be empty.
read_credentials() {
  drop_image_defaults
  read_environment_file
  take_secret ROOT_USER ACCESS_KEY access_key
  root_user=$value
  take_secret ROOT_PASSWORD SECRET_KEY secret_key
  root_password=$value
  take_secret ROOT_PASSWORD_OLD SECRET_KEY_OLD secret_key_old
  previous_password=$value
}

translate_credentials() {
  [ -n "$root_user" ] && [ -n "$root_password" ] \
    || refuse "There is no default password; set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, or their _FILE forms (in Testcontainers: withUserName and withPassword)."
  [[ ${#root_user} -ge 3 && ${#root_password} -ge 8 && $root_user != *[:=,/[:space:]]* ]] \
    || refuse "MINIO_ROOT_USER needs at least 3 characters, without spaces or :=,/ and MINIO_ROOT_PASSWORD at least 8."
  [[ $root_password != [[:space:]]* && $root_password != *[[:space:]] ]] \
    || refuse "MINIO_ROOT_PASSWORD begins or ends with a space; remove it."
  export KINTSUGI_S3_ACCESS_KEY=$root_user KINTSUGI_S3_SECRET_KEY=$root_password
  export KINTSUGI_ADMIN_LOGIN=$root_user:$root_password
}

# Sets $host, which is empty for all addresses, and $port.
split_address() {
  [[ $1 =~ ^\[?([A-Za-z0-9_.:-]*)\]?:([0-9]{1,5})$ ]] || refuse "'$1' is not an address; write :9000 or HOST:9000."
  host=${BASH_REMATCH[1]} port=$((10#${BASH_REMATCH[2]}))
  [[ $host != 0.0.0.0 && $host != :: ]] || host=
}

translate_addresses() {
  local host port s3_host
  take API_PORT_NUMBER
  port=${value:-9000}
  take ADDRESS
  split_address "${address:-${value:-:$port}}"
  s3_host=$host
  options+=("--s3-port=$port" ${host:+"--listen=$host"})
  take CONSOLE_PORT_NUMBER
  port=${value:-$((port ? port + 1 : 0))}
  take CONSOLE_ADDRESS
  split_address "${console_address:-${value:-:$port}}"
  options+=("--http-port=$port")
  take BROWSER
  if is_off "$value" || [[ $host =~ ^(localhost|127\..*|::1)$ ]]; then
    export KINTSUGI_HTTP_LOOPBACK_ONLY=on
  elif [ -n "$host" ] && [ "$host" != "$s3_host" ]; then
    refuse "The dashboard cannot listen on another host than S3; give --console-address that of --address, or 127.0.0.1."
  fi
}

# Leaves $certs empty for plain HTTP. An explicit directory that cannot be searched may hold a
# certificate, so it does not count as empty.
find_certificates() {
  local directory scheme
  take SCHEME
  scheme=${value,,}
  take CERTS_DIR
  certs=${certs:-$value}
  [ -z "$certs" ] || [ ! -e "$certs" ] || [ -x "$certs" ] || refuse "User $UID cannot open $certs; change its permissions."
  for directory in "${certs:-${HOME:-/root}/.minio/certs}" "${certs:-/certs}" ""; do
    [ ! -e "$directory/public.crt" ] && [ ! -e "$directory/private.key" ] || break
    [ -z "$directory" ] || note_file "$directory/public.crt"
    ! compgen -G "${directory:-/nonexistent}/*/private.key" >/dev/null \
      || refuse "Certificates per host name are not supported; put one for all names into $directory/public.crt."
  done
  certs=${directory:+$(realpath -s -- "$directory")}
  if [ -z "$certs" ]; then
    [ "$scheme" != https ] || refuse "MINIO_SCHEME is https; put public.crt and private.key into /certs."
  elif [ ! -r "$certs/public.crt" ] || [ ! -r "$certs/private.key" ]; then
    refuse "TLS needs both public.crt and private.key in $certs, readable by user $UID."
  fi
}

translate_settings() {
  local entry
  take SITE_REGION REGION REGION_NAME
  export KINTSUGI_S3_REGION=${KINTSUGI_S3_REGION:-$value}
  take DOMAIN
  export KINTSUGI_S3_DOMAIN=${KINTSUGI_S3_DOMAIN:-${value%%,*}}
  [[ $value != *,* ]] || ignored+=("all but the first name in MINIO_DOMAIN")
  take API_CORS_ALLOW_ORIGIN
  export KINTSUGI_S3_CORS_ORIGINS=${KINTSUGI_S3_CORS_ORIGINS:-${value:-*}}
  # A container has ten seconds to stop, and no load balancer to warn.
  export KINTSUGI_SHUTDOWN_DELAY=${KINTSUGI_SHUTDOWN_DELAY:-0s}
  take DEFAULT_BUCKETS
  while read -r entry; do
    [[ $entry =~ ^[^:]*(:(none|private|download|upload|public))?$ ]] \
      || refuse "MINIO_DEFAULT_BUCKETS has the entry '$entry'; write NAME, or NAME:download, upload, public or none."
    entry=${entry%:none} entry=${entry%:private}
    buckets+=,${entry/:/:anonymous=}
  done < <(tr ',; ' '\n' <<<"$value")
}

# Sets KINTSUGI_LDAP_$1 to MINIO_IDENTITY_LDAP_$2, unless it is set.
pass_ldap_setting() {
  local variable=KINTSUGI_LDAP_$1
  take "IDENTITY_LDAP_$2"
  [ -z "$value" ] || export "$variable=${!variable:-$value}"
}

# MinIO trusts the certificates in the directory CAs. The node may be unable to read them there.
pass_ldap_authorities() {
  local file authorities=
  take CERTS_DIR
  value=${certs:-$value}
  for file in "${value:-${HOME:-/root}/.minio/certs}"/CAs/* "${value:-/certs}"/CAs/*; do
    [ -f "$file" ] || continue
    note_file "$file"
    read_file "$file"
    authorities+=$(sed -n '/^-----BEGIN CERTIFICATE/,/^-----END CERTIFICATE/p' <<<"$value")$'\n'
  done
  [ ${#authorities} -lt 100000 ] || refuse "The directory CAs holds too many certificates; set KINTSUGI_LDAP_CA_FILE."
  [ -z "${authorities//$'\n'/}" ] || export KINTSUGI_LDAP_CA=$authorities
}

translate_ldap() {
  local server scheme=ldaps
  take IDENTITY_LDAP_ENABLE
  ! is_off "$value" || return 0
  take IDENTITY_LDAP_SERVER_ADDR
  server=$value
  [ -n "$server" ] || return 0
  take IDENTITY_LDAP_SRV_RECORD_NAME
  [ -z "$value" ] || refuse "SRV records are not looked up; name one server in MINIO_IDENTITY_LDAP_SERVER_ADDR, and unset MINIO_IDENTITY_LDAP_SRV_RECORD_NAME."
  take IDENTITY_LDAP_SERVER_STARTTLS
  ! is_on "$value" || scheme=ldap
  take IDENTITY_LDAP_SERVER_INSECURE
  if [ $scheme = ldaps ] && is_on "$value"; then
    scheme=ldap
    export KINTSUGI_LDAP_START_TLS=${KINTSUGI_LDAP_START_TLS:-off}
  fi
  export KINTSUGI_LDAP_URL=${KINTSUGI_LDAP_URL:-$scheme://$server}
  take IDENTITY_LDAP_TLS_SKIP_VERIFY
  ! is_on "$value" \
    || ignored+=("MINIO_IDENTITY_LDAP_TLS_SKIP_VERIFY; the certificate is verified, so put its authority into the directory CAs or KINTSUGI_LDAP_CA_FILE")
  [ -n "${KINTSUGI_LDAP_CA:-}${KINTSUGI_LDAP_CA_FILE:-}" ] || pass_ldap_authorities
  [ -n "${KINTSUGI_LDAP_BIND_PASSWORD_FILE:-}" ] || pass_ldap_setting BIND_PASSWORD LOOKUP_BIND_PASSWORD
  # Without a password, MinIO searches anonymously.
  [ -z "${KINTSUGI_LDAP_BIND_PASSWORD:-}${KINTSUGI_LDAP_BIND_PASSWORD_FILE:-}" ] || pass_ldap_setting BIND_DN LOOKUP_BIND_DN
  pass_ldap_setting USER_BASE USER_DN_SEARCH_BASE_DN
  [ -n "${KINTSUGI_LDAP_USER_BASE:-}" ] || refuse "LDAP needs a place to search for people; set MINIO_IDENTITY_LDAP_USER_DN_SEARCH_BASE_DN."
  pass_ldap_setting USER_FILTER USER_DN_SEARCH_FILTER
  pass_ldap_setting GROUP_BASE GROUP_SEARCH_BASE_DN
  pass_ldap_setting GROUP_FILTER GROUP_SEARCH_FILTER
  # MinIO knows only the groups that its filter finds, and nobody may gain a right by the move.
  export KINTSUGI_LDAP_NESTED_GROUPS=${KINTSUGI_LDAP_NESTED_GROUPS:-off}
}

# Refuses the variables whose loss would weaken security, and names the others.
check_unused_variables() {
  local name advice
  for name in "${!MINIO_@}"; do
    [[ $used != *" $name "* && -n ${!name} ]] || continue
    advice=
    if [ "$name" = MINIO_API_ROOT_ACCESS ]; then
      is_on "${!name}" || advice="give the root user a long random password instead"
    elif ! is_off "${!name}"; then
      case ${name#MINIO_} in
        DISTRIBUTED_* | ETCD_*) refuse "$name is not supported; $CLUSTER_ADVICE" ;;
        KMS_AUTO_ENCRYPTION) advice="run 'mc encrypt set sse-s3' for each bucket instead" ;;
        KMS_* | SSE_*) advice="keep the key off the volumes with KINTSUGI_CLUSTER_KEY_FILE instead" ;;
        POLICY_* | IAM_OPA_*) advice="express its rules as access policies instead" ;;
        AUDIT_*) advice="use 'kintsugi system audit' and the access log instead" ;;
        WORM) advice="create buckets with Object Lock instead" ;;
        CERT_PASSWD) advice="supply an unencrypted private.key instead" ;;
        BROWSER_SESSION_DURATION | STS_DURATION)
          [[ ${!name} =~ ^((1[2-9]|[2-9][0-9]|[1-9][0-9]{2,})h|[1-9][0-9]*d) ]] || advice="accept sessions of 12 hours"
          ;;
      esac
    fi
    [ -z "$advice" ] || refuse "Ignoring $name would weaken security; $advice, and unset it."
    ignored+=("$name")
  done
}

# MinIO serves each directory of a volume as a bucket, and scripts create empty ones for that.
check_volume() {
  local directory name found
  [ ! -e "$1" ] || [[ -d $1 && -r $1 && -x $1 ]] || refuse "$1 is not a directory that user $UID can read."
  [ ! -e "$1/kintsugi-origin.json" ] && [ ! -e "$1/node.lock" ] \
    || refuse "$1 belongs to a store of 'kintsugi serve'; start that command instead of 'server'."
  found=$(compgen -G "$1/.minio.sys" || compgen -G "$1/*/.minio.sys") || true
  for directory in "$1"/*/; do
    name=${directory%/} name=${name##*/}
    # This runs before Java does, so BucketNamesTest compares the pattern with that of BucketNames.
    [[ $name =~ ^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$ && ${certs:+$(realpath -- "$certs")}/ != "$directory"* ]] || continue
    found=${found:-$(find "$directory" ! -type d ! -name '.*' -print -quit 2>&1 || true)}
    buckets+=,$name
  done
  [ -z "$found" ] || refuse "$1 holds data of MinIO or other files (${found%%$'\n'*}), which Kintsugi neither serves nor" \
    "changes; give it an empty volume, and copy the data as in docs/how-to/move-on-one-machine.md."
}

# The node runs as the owner of the store; for a new one, as the owner of the first volume or else as
# the user kintsugi. Sets $as_owner to that prefix, and gives that user a directory on each volume.
change_user() {
  local volume owner used_stores=()
  as_owner=()
  [ $UID = 0 ] || return 0
  for volume in "${volumes[@]}"; do
    [ ! -d "$volume/$STORE/node" ] || used_stores+=("$volume/$STORE")
  done
  owner=$(stat -c %u:%g "${used_stores[@]}" "${volumes[@]/%//$STORE}" "${volumes[0]}" 2>/dev/null | sed -n 1p) || true
  owner=${owner:-0:0}
  # Root keeps a volume that is closed to others, unless one of them could have renamed it.
  if [[ $owner == 0:* && ${#used_stores[@]} = 0 ]] && id kintsugi >/dev/null 2>&1 \
    && { [[ $(stat -c %A "${volumes[0]}" 2>/dev/null) == *[xt] ]] || ! is_controlled_by_root "${volumes[0]}"; }; then
    owner=$(id -u kintsugi):$(id -g kintsugi)
  fi
  [[ $owner != 0:* ]] || return 0
  as_owner=(setpriv --reuid "${owner%:*}" --regid "${owner#*:}" --clear-groups --no-new-privs)
  "${as_owner[@]}" true 2>/dev/null \
    || refuse "Root cannot change to another user in this container; run it with --user $owner, who must own the volumes."
  mkdir -p "${volumes[@]}" 2>/dev/null || true
  for volume in "${volumes[@]}"; do
    "${as_owner[@]}" test -x "$volume" || refuse "User $owner cannot enter $volume; run chmod o+x on it, or change its owner."
    [[ -d $volume/$STORE || -L $volume/$STORE ]] \
      || { install -d -m 0750 -o "${owner%:*}" -g "${owner#*:}" "$volume/$STORE" && sync "$volume"; } 2>/dev/null || true
    "${as_owner[@]}" test -w "$volume/$STORE" \
      || refuse "User $owner cannot write to $volume/$STORE; change the volume's owner, or the container's user."
  done
}

# Copies the certificate and its key to the given directory, where only the node's user can read them.
copy_certificate() {
  local file
  for file in public.crt private.key; do
    read_file "$certs/$file"
    # shellcheck disable=SC2016
    "${as_owner[@]}" sh -ec 'umask 077; cat >"$1.new"; mv "$1.new" "$1"' sh "$1/$file" <<<"$value"
  done
}

certificate_version() {
  stat -Lc '%i %s %z' "$certs/public.crt" "$certs/private.key" 2>/dev/null || true
}

# The node cannot see a renewal of files that only root can read, so root copies them until it ends.
follow_certificate() {
  local copied latest
  copied=$(certificate_version)
  copy_certificate "$1"
  ( (
    while sleep 1 && kill -0 $$ 2>/dev/null; do
      latest=$(certificate_version)
      [ "$latest" = "$copied" ] || {
        copied=$latest
        copy_certificate "$1" &
        wait $! || echo "kintsugi: warning: cannot pass the changed certificate in $certs to the node" >&2
      }
    done
  ) </dev/null >/dev/null &)
}

# Prints the store that has the data directory, or gets it, as VolumeLayout chooses it.
find_home_store() {
  local volume store=${volumes[0]}/$STORE
  for volume in "${volumes[@]}"; do
    [ ! "$volume/$STORE/node/node.lock" -nt "$store/node/node.lock" ] || store=$volume/$STORE
  done
  echo "$store"
}

# Only the volume with the data directory may hold a private key.
translate_tls() {
  local volume store
  store=$(find_home_store)
  for volume in "${volumes[@]}"; do
    [[ $volume/$STORE == "$store" || $volume/$STORE == "$certs" || $volume/$STORE == "${KINTSUGI_TLS_KEY:+${KINTSUGI_TLS_KEY%/*}}" ]] \
      || "${as_owner[@]}" rm -f "$volume/$STORE"/{private.key,public.crt} 2>/dev/null || true
  done
  if [ -z "$certs" ]; then
    [ -n "${KINTSUGI_TLS:-}${KINTSUGI_TLS_CERT:-}" ] || options+=(--tls=off --allow-plain-http)
    return
  fi
  if ! "${as_owner[@]}" test -r "$certs/public.crt" -a -r "$certs/private.key"; then
    follow_certificate "$store"
    certs=$store
  fi
  # Like MinIO, the node serves a renewed certificate by itself.
  options+=("--tls-cert=$certs/public.crt" "--tls-key=$certs/private.key" --watch)
}

run_minio_server() {
  local value used='' ignored=() volumes=() options=() address='' console_address='' certs='' words word
  local buckets=${KINTSUGI_BUCKETS:-} root_user root_password previous_password as_owner
  read_arguments "$@"
  read_credentials
  take VOLUMES DATA_DIR
  read -ra words <<<"$value"
  [ ${#volumes[@]} -gt 0 ] || for word in "${words[@]}"; do add_volumes "$word"; done
  [ ${#volumes[@]} -gt 0 ] || refuse "Name a directory for the data, as in: server /data"
  translate_addresses
  translate_ldap
  find_certificates
  translate_settings
  check_unused_variables
  for word in "${volumes[@]}"; do check_volume "$word"; done
  translate_credentials

  # Nothing has been written up to here.
  change_user
  translate_tls
  for word in "${ignored[@]}"; do echo "ignored: $word"; done
  [ ${#volumes[@]} -gt 1 ] \
    || echo "One directory gives no redundancy: damage is found and never served, but cannot be repaired. Name one per disk for that."
  export KINTSUGI_BUCKETS=$buckets
  unset "${!MINIO_@}"
  # They open the copies of the cluster key.
  export MINIO_ROOT_PASSWORD=$root_password MINIO_ROOT_PASSWORD_OLD=$previous_password
  [ ${#as_owner[@]} = 0 ] || cd /
  exec "${as_owner[@]}" "$home/bin/kintsugi" serve-volumes "${options[@]}" "${volumes[@]/#/--volume=}"
}
