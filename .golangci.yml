# golangci-lint v2. All linters are on but those named here, each with its reason.
version: "2"

run:
  timeout: 10m
  tests: true

linters:
  default: all
  disable:
    # The house has its own rules for these, held by architecture_test.go.
    - depguard # architecture_test.go has the table of imports
    - gochecknoinits # the same test

    # Sizes are judged by readers: a number is never the goal.
    - cyclop
    - funlen
    - gocognit
    - gocyclo
    - lll
    - maintidx
    - nestif
    - dupl

    # Habits of others.
    - err113 # errors say what was tried; refusals carry a labmesh.Reason
    - exhaustruct # zero values are meant
    - forbidigo # there is nothing to forbid
    - funcorder # order follows the reader
    - gochecknoglobals # tables and constants are globals here
    - godot # comments beside fields are not sentences
    - ireturn # net.Conn and io.ReadCloser are what callers want
    - mnd # limits have names; small numbers in arithmetic need none
    - nlreturn
    - noinlineerr # if err := …; err != nil is how Go is written here
    - nonamedreturns # names of results are documentation, and deferred closes need them
    - paralleltest # a test that measures or owns the machine stays alone
    - tagliatelle # names on the wire are fixed by the contract
    - tagalign # json comes first, whatever the alphabet says
    - testpackage # tests of the inside of a room are in it
    - varnamelen
    - whitespace
    - wrapcheck # errors of our own rooms say enough; those of others are wrapped where it helps
    - wsl
    - wsl_v5
    - exhaustive # a switch over phases or reasons has a default on purpose
    - gosec # subprocesses and files named by users are this program's work
    - noctx # listeners and dials of tests
    - prealloc
    - revive # staticcheck and the architecture test say the same with less noise
    - unparam # interfaces and tables give parameters that one caller does not vary
    - intrange # modernize says it
    - embeddedstructfieldcheck
    - gomoddirectives
    - gomodguard # deprecated; there is nothing to guard
    - gomodguard_v2
    - gosmopolitan
    - testifylint # no testify
    - ginkgolinter # no ginkgo
    - zerologlint # no zerolog
    - loggercheck # sloglint says it
    - promlinter # metric names are fixed
    - interfacebloat # httpapi.Service is four small ones
    - recvcheck # heap and JSON want both kinds of receiver
    - musttag # third-party types and rows of our own are encoded as they are
    - nilnil # a NULL is a nil value without an error
    - goconst # words of SQL and JSON read better in place
    - inamedparam
    - godoclint
    - perfsprint # fmt is read more often than it is waited for
    - dupword # diagrams in package comments
    - canonicalheader # X-API-Key is how the contract writes it
    - contextcheck # what must outlive a request begins anew on purpose
    - errname
    - nilerr # what is only a courtesy may come to nothing; a comment says so
    - errchkjson # values of our own types, which encode
    - forcetypeassert # container/heap and sql drivers hand out any; a panic there is a bug
    - goprintffuncname
    - tparallel # subtests of one mesh take turns
    - unqueryvet # the ledger's dumps compare whole rows
    - thelper # suites take a testing.TB by the name that suits them
    - usestdlibvars # 404 says more than its name
    - containedctx # a context that is an attempt's own life is kept with it, and says so

  settings:
    dogsled:
      max-blank-identifiers: 3 # a raw system call returns as many
    errcheck:
      exclude-functions:
        - (*database/sql.Tx).Rollback # after a commit it has nothing to do
        - (*bufio.Writer).WriteString # Flush returns the first error
        - (*bufio.Writer).WriteByte
    gocritic:
      disabled-checks: [appendAssign, ifElseChain] # both are often the plainest way to say it
    modernize:
      disable:
        - stringsbuilder # a few words are joined more plainly by +
        - slicesbackward # its fix turns writes to an element into writes to a copy
    sloglint:
      static-msg: true
      no-global: all
      key-naming-case: snake
    nolintlint:
      require-explanation: true
      require-specific: true
    govet:
      enable-all: true
      disable:
        - fieldalignment # order follows the reader
        - shadow # err is shadowed on purpose
    staticcheck:
      checks:
        - all
        - -ST1000 # these six are off by default too
        - -ST1003
        - -ST1016
        - -ST1020
        - -ST1021
        - -ST1022
        - -QF1001 # a condition is written as it is said
        - -QF1008 # the name of an embedded field says whose method it is

  exclusions:
    generated: lax
    presets: [std-error-handling] # Close, Flush, os.Remove and their like, where nothing can be done
    rules:
      - path: _test\.go
        linters: [bodyclose, errcheck, errorlint, usetesting]

formatters:
  enable:
    - gofmt
