# Reads build/test-areas.conf. Source this file from the top of a checkout.
# shellcheck shell=bash

area_names() {
  awk '{ sub(/\r$/, "") } $1 == "area" { print $2 }' build/test-areas.conf
}

# area_lines AREA KEYWORD: prints what follows the keyword on each of the area's lines that start with it.
area_lines() {
  awk -v wanted="$1" -v keyword="$2" '
    { sub(/\r$/, "") }
    $1 == "area" { area = $2 }
    area == wanted && $1 == keyword { sub(/^[^ ]+ +/, ""); print }' build/test-areas.conf
}

# area_test_classes AREA: prints the Java files that carry the area's tag. Some areas have only drills.
area_test_classes() {
  grep -rlE --include='*.java' "^ *@(Arch)?Tag\(\"$1\"\)" ssyncd-*/src/test || [ $? = 1 ]
}
