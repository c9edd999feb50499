#!/bin/sh
# Regenerates jars.lock from pom.xml in the given folder (default: this one). Run it after changing a version. Requires mvn.
set -eu
here=$(cd "${1:-$(dirname "$0")}" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mvn -B -ntp -f "$here/pom.xml" org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
  -DincludeScope=runtime -DoutputDirectory="$work" -Dmdep.useRepositoryLayout=true >&2
cd "$work"
find . -name '*.jar' | sed 's|^\./||' | LC_ALL=C sort | while read -r path; do
  printf '{"path":"%s","sha256":"%s","bytes":%s}\n' "$path" "$(sha256sum "$path" | cut -d' ' -f1)" "$(stat -c %s "$path")"
done > "$here/jars.lock"
echo "$(wc -l < "$here/jars.lock") jars in $here/jars.lock" >&2
