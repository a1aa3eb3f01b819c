# .github/workflows/tests.yml, for a runner of yours that reaches a node and has labmesh.
# The summary and the annotations need no flag. Let no pull request of strangers run on your machines.
name: tests
on: push
permissions:
  contents: read
jobs:
  tests:
    runs-on: self-hosted
    env:
      LABMESH_ADDR: "https://node1:8080#sha256=FINGERPRINT" # as the node printed it
      LABMESH_API_KEY: ${{ secrets.LABMESH_API_KEY }}
    steps:
      - uses: actions/checkout@v4
      # GitHub signals only the first process of a cancelled step: exec makes that labmesh.
      - run: exec labmesh test tests --retry-failed 1 --resume "$GITHUB_RUN_ID" --html report.html
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: report
          path: report.html
          overwrite: true
