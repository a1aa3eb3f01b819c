# .github/workflows/forks.yml, on the default branch: posts the summary of github-pull.yml on pull requests from forks.
# Its token may write, so it runs nothing of the fork. Give it a runner that has labmesh and never runs pull requests.
name: comment on forks
on:
  workflow_run:
    workflows: [pull request]
    types: [completed]
permissions:
  actions: read
  pull-requests: write
jobs:
  comment:
    if: >-
      github.event.workflow_run.head_repository.full_name != github.repository &&
      contains(fromJSON('["success", "failure"]'), github.event.workflow_run.conclusion)
    runs-on:
      group: trusted
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: summary
          path: ${{ runner.temp }}/summary
          run-id: ${{ github.event.workflow_run.id }}
          github-token: ${{ github.token }}
      # labmesh finds the pull request by the branch and commit in the event, which the artifact cannot change.
      - run: labmesh ci comment "$RUNNER_TEMP/summary/summary.md"
        env:
          GITHUB_TOKEN: ${{ github.token }}
