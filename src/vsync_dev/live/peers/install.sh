#!/bin/sh
# Sets up the systems for `vsync dev bench live --peers FOLDER`. It writes only there and into the caches of pip and Maven.
# On Debian it needs: apt-get install corosync libcpg-dev gcc iproute2 nftables default-jdk-headless maven
here=$(dirname "$0")
folder=${1:?expected a folder: sh install.sh FOLDER}
mkdir -p "$folder" || exit 2
status=0
lacks() {
    echo "$1 is not set up: it needs $2" >&2
    status=1
}

python3 -m pip install --quiet --upgrade --target "$folder" pysyncobj==0.3.17 || lacks PySyncObj pip
cc -O2 -Wall -o "$folder/cpg" "$here/cpg.c" -lcpg -lpthread || lacks Corosync "corosync, libcpg-dev and gcc"
(cd "$folder" && mvn --quiet --batch-mode dependency:copy -Dartifact=org.jgroups:jgroups:5.5.7.Final \
    -Dmdep.stripVersion -DoutputDirectory=.) &&
    javac -cp "$folder/jgroups.jar" -d "$folder" "$here/Member.java" || lacks JGroups "Maven, and a JDK 17 or later"
exit $status
