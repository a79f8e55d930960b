# Adapts Maven's CycloneDX document to what bin/release ships. $shipped names the jars, one per line.
# $trimmed names those that lost files, and so no longer have the hashes of the originals.
def jar: "\(.name)-\(.version)\(.purl | (capture("classifier=(?<c>[^&]+)") | "-" + .c) // "").jar";

def program($name; $version; $license; $description):
  "pkg:generic/\($name)@\($version | @uri)" as $purl
  | {type: "application", "bom-ref": $purl, name: $name, version: $version, description: $description,
     licenses: [{license: $license}], purl: $purl};

# A line of packages.tsv: the name and version of a package, and those of its source package.
def system_package:
  split("\t") as [$name, $version, $source]
  | "pkg:deb/\($distribution | sub("-.*"; ""))/\($name)@\($version | @uri)?arch=\($arch)&distro=\($distribution)&upstream=\($source)" as $purl
  | {type: "library", "bom-ref": $purl, name: $name, version: $version, purl: $purl,
     description: "Part of the embedded database", licenses: [{license: {name: "see lib/postgresql/legal/\($name)"}}]};

# The other libraries whose classes a jar contains. A line of $embedded has a jar, a group, a name and a version.
def embedded_libraries:
  . as $parent
  | [$embedded | splits("\n") | split("\t") | select(.[0] == ($parent | jar) and .[2] != $parent.name)
     | {type: "library", group: .[1], name: .[2], version: .[3], purl: "pkg:maven/\(.[1])/\(.[2])@\(.[3])"}]
  | unique;

.components |= map(select(jar | IN($shipped | splits("\n")))
  | embedded_libraries as $libraries | if $libraries == [] then . else .components = $libraries end
  | if jar | IN($trimmed | splits(" ")) then del(.hashes) else . end)
| .components += [
    ($packages | splits("\n") | system_package),
    program("openjdk"; $java; {name: "GPL-2.0-only WITH Classpath-exception-2.0"};
      "The Java runtime of the Debian package and the -jre archive")]
| [.metadata.component, .components[] | ."bom-ref"] as $refs
| .dependencies |= map(select(.ref | IN($refs[])) | .dependsOn |= map(select(IN($refs[]))))
