# For nfpm. packaging/build sets the variables, and runs it where the files are.
name: labmesh
arch: ${ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
section: devel
maintainer: The labmesh authors
license: MIT
description: |-
  fault-tolerant mesh that runs tests, benchmarks and programs
  labmesh joins the machines of a lab, and keeps every result in SQL.
contents:
  - {src: bin/labmesh, dst: /usr/bin/labmesh}
  - {src: packaging/labmesh.service, dst: /usr/lib/systemd/system/labmesh.service, file_info: {mode: 0644}}
  - {src: packaging/default, dst: /etc/default/labmesh, type: config|noreplace, file_info: {mode: 0600}}
  - {src: share/labmesh, dst: /usr/share/labmesh, type: tree}
  - {src: share/doc/labmesh, dst: /usr/share/doc/labmesh, type: tree}
  - {src: share/doc/labmesh/LICENSE, dst: /usr/share/doc/labmesh/copyright, packager: deb}
  - {src: share/bash-completion/completions/labmesh, dst: /usr/share/bash-completion/completions/labmesh}
  - {src: share/fish/vendor_completions.d/labmesh.fish, dst: /usr/share/fish/vendor_completions.d/labmesh.fish}
  - {src: share/zsh/site-functions/_labmesh, dst: /usr/share/zsh/vendor-completions/_labmesh, packager: deb}
  - {src: share/zsh/site-functions/_labmesh, dst: /usr/share/zsh/site-functions/_labmesh, packager: rpm}
scripts:
  postinstall: packaging/scripts/postinstall
  preremove: packaging/scripts/preremove
  postremove: packaging/scripts/postremove
deb:
  compression: zstd
rpm:
  compression: zstd
  buildhost: localhost
overrides:
  deb:
    depends:
      - libc6 (>= ${GLIBC})
      - libstdc++6 (>= ${GCC})
      - libgcc-s1
      - passwd
  rpm:
    depends:
      - libc.so.6(GLIBC_${GLIBC})(64bit)
      - libstdc++.so.6(GLIBCXX_${GLIBCXX})(64bit)
      - /usr/sbin/useradd
