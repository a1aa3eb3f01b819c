# .github/workflows/pull.yml: tests of pull requests, with the summary as a comment.
# A pull request runs its code on your machines. Require approval for workflows of forks, and approve only people you trust.
# Forks get no secrets, so LABMESH_ADDR and LABMESH_API_KEY are in the .env file of the runner.
name: pull request
on: pull_request
permissions:
  contents: read
  pull-requests: write
concurrency: # an older run must not write the last comment
  group: pull-${{ github.ref }}
  cancel-in-progress: true
jobs:
  tests:
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: exec labmesh test tests --retry-failed 1 --resume "$GITHUB_RUN_ID" --label "branch=$GITHUB_HEAD_REF" --summary summary.md
      - if: ${{ !cancelled() }}
        env:
          GITHUB_TOKEN: ${{ github.token }}
        run: |
          cat summary.md >>"$GITHUB_STEP_SUMMARY"
          labmesh ci comment summary.md
      # The token of a fork may not write: github-forks.yml posts this file.
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: summary
          path: summary.md
          overwrite: true
