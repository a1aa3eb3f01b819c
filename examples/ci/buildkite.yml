# .buildkite/pipeline.yml, for agents of yours that reach a node and have labmesh. The annotation needs no flag.
# LABMESH_API_KEY comes from the environment hook of the agent. $$ leaves a variable to the job.
steps:
  - label: tests
    agents:
      queue: lab
    env:
      LABMESH_ADDR: "https://node1:8080#sha256=FINGERPRINT" # as the node printed it
    command: exec labmesh test tests --retry-failed 1 --resume "$$BUILDKITE_BUILD_ID" --label "branch=$$BUILDKITE_BRANCH" --html report.html
    retry: # the suite goes on when the agent is lost, and the next try takes it up
      automatic:
        - exit_status: -1
          limit: 2
    artifact_paths: report.html
