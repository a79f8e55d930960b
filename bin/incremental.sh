# The incremental build of `bin/verify --only`. Meant to be sourced, in the project's directory.
#
# It compiles the changed files, and then the users of each class that lost a member or changed a
# signature or constant. It misses what an addition breaks, such as a switch over an enum.

# Prints the sources under $1 that are newer than their class under $2, or have none.
changed_sources() {
  awk -v root="$1" '
    sub(/\.class$/, "", $2) { compiled[$2] = $1 }
    sub(/\.java$/, "", $2) && $1 > compiled[$2] + 0 { print root "/" $2 ".java" }
  ' <(find "$2" -name '*.class' -printf '%T@ %P\n') <(find "$1" -name '*.java' -printf '%T@ %P\n')
}

# Deletes the classes under $1 that have no source under any of the other arguments.
delete_obsolete_classes() {
  awk -v root="$1" '
    sub(/\.java$/, "") { exists[$0]; next }
    { name = $0; sub(/[$.].*/, "", name); if (!(name in exists)) print root "/" $0 }
  ' <(find "${@:2}" -name '*.java' -printf '%P\n') <(find "$1" -name '*.class' -printf '%P\n') | xargs -r rm
}

# Prints "CLASS MEMBER" for each visible member of the class files that the input names.
list_members() {
  xargs -r "$JAVA_HOME/bin/javap" -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -constants \
    | awk '/^[a-z].*\{$/ { match($0, /io\.kintsugi[^ <]*/); class = substr($0, RSTART, RLENGTH) }
           !/^Compiled|^\}/ { print class, $0 }' | sort -u
}

# Compiles the changed sources under $1 into $2. $3 is the class path.
compile_changed_sources() {
  local work=target/incremental file
  while changed_sources "$1" "$2" >$work/sources && [ -s $work/sources ]; do
    echo "verify: compiling $(wc -l <$work/sources) files of $1"
    # Without this record, Maven compiles everything in its next build.
    find target/maven-status -name inputFiles.lst -delete
    rm -rf $work/classes
    touch $work/started
    "$JAVA_HOME/bin/javac" -J-Xmx1g -J-XX:TieredStopAtLevel=1 -J-XX:+UseParallelGC -g -parameters -proc:none \
      -Xpkginfo:always -Xlint:-incubating --add-modules=jdk.incubator.vector -cp "$3" -d $work/classes \
      @$work/sources || return 1
    # A file that is saved during the compilation is compiled again.
    find $work/classes -type f -exec touch -r $work/started {} +
    while read -r file; do
      file=$2${file#"$1"}
      compgen -G "${file%.java}[.\$]*class" || true
    done <$work/sources >$work/replaced
    comm -23 <(list_members <$work/replaced) <(find $work/classes -type f | list_members) \
      | cut -d' ' -f1 | uniq | tr . / >$work/incompatible
    { grep -rlFf $work/incompatible --include='*.class' target/{,test-}classes || true; } \
      | sed 's/[$.].*/.class/' | xargs -r touch -c -d @1
    xargs -r rm <$work/replaced
    cp -a $work/classes/. "$2"
    [ -s $work/incompatible ] || break
  done
}

# The arguments are the Maven command for the first build, and for one after a change of pom.xml.
build_incrementally() {
  local libraries=target/incremental/libraries inputs=target/incremental/inputs
  if [ ! -d target/classes ] || ! sha256sum --check --status $inputs 2>/dev/null; then
    rm -f $inputs target/lib/*.jar
    "$@" -q -DskipTests -Drelease.skip pre-integration-test dependency:build-classpath -Dmdep.outputFile=$libraries &&
      find pom.xml src/main/proto -type f -exec sha256sum {} + >$inputs
    return
  fi
  delete_obsolete_classes target/classes src/main/java target/generated-sources/protobuf
  delete_obsolete_classes target/test-classes src/test/java
  cp -ru src/main/resources/. target/classes
  cp -ru src/test/resources/. target/test-classes
  compile_changed_sources src/main/java target/classes "target/classes:$(<$libraries)" &&
    compile_changed_sources src/test/java target/test-classes "target/test-classes:target/classes:$(<$libraries)"
}

# Integration tests run bin/kintsugi, which would otherwise build everything.
package_classes() {
  [ ! -f target/kintsugi.jar ] || [ -n "$(find src/main target/classes pom.xml -newer target/kintsugi.jar -print -quit)" ] || return 0
  rm -f target/kintsugi.jar
  "$JAVA_HOME/bin/jar" -J-XX:TieredStopAtLevel=1 --create --no-compress --file target/kintsugi.jar -C target/classes .
}
