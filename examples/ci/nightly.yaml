# Each night the mesh tests the newest commit and sets its status. No build server takes part.
#
#   labmesh secret set GITHUB_TOKEN     # or GITLAB_TOKEN, also below
#   labmesh secret set MESH_KEY         # an API key of the mesh
#   labmesh submit nightly.yaml
#
# The workers need git and labmesh. This task holds one slot while it waits, so the tests need another.
type: custom
name: nightly
schedule: "0 2 * * *"
timeout_seconds: 14400
secrets: [GITHUB_TOKEN, MESH_KEY]
artifacts: [report.html]
env:
  REPOSITORY: https://github.com/OWNER/NAME.git
  MESH_ADDR: "https://node1:8080#sha256=FINGERPRINT" # as the node printed it
config:
  shell: true
  name: |
    set -e
    export LABMESH_ADDR="$MESH_ADDR" LABMESH_API_KEY="$MESH_KEY"
    git clone --quiet --depth 1 "$REPOSITORY" repository
    cd repository
    exec labmesh ci status --name nightly --summary ../summary.md -- labmesh test tests --resume "$LABMESH_TASK_ID" --summary ../summary.md --html ../report.html
