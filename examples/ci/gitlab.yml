# .gitlab-ci.yml, for a runner of yours that reaches a node and has labmesh.
# LABMESH_API_KEY and GITLAB_TOKEN (a project access token with the scope api) are masked variables of the project.
tests:
  tags: [lab]
  variables:
    LABMESH_ADDR: "https://node1:8080#sha256=FINGERPRINT" # as the node printed it
  script:
    - labmesh test tests --retry-failed 1 --resume "$CI_PIPELINE_ID" --label "branch=$CI_COMMIT_REF_NAME" --junit junit.xml --summary summary.md --html report.html
  after_script:
    - labmesh ci comment summary.md
  retry: # the suite goes on when the runner is lost, and the next try takes it up
    max: 2
    when: runner_system_failure
  artifacts:
    when: always
    paths: [report.html]
    reports:
      junit: junit.xml
