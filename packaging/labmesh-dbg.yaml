# For nfpm, as labmesh.yaml. Debuggers find the symbols by the build id of the binary.
name: labmesh-dbg
arch: ${ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
section: debug
maintainer: The labmesh authors
license: MIT
description: |-
  debug symbols for labmesh
  For gdb, delve and perf. Go's stack traces and profiles do not need them.
contents:
  - src: labmesh.debug
    dst: /usr/lib/debug/.build-id/${BUILD_ID}.debug
    expand: true
    file_info: {mode: 0644}
deb:
  compression: zstd
rpm:
  compression: zstd
  buildhost: localhost
overrides:
  deb:
    depends:
      - labmesh (= ${PACKAGE_VERSION})
  rpm:
    depends:
      - labmesh = ${PACKAGE_VERSION}
