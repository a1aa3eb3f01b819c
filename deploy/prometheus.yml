# What Prometheus needs to watch a mesh. Paths are relative to this file.
rule_files: [alerts.yml]

scrape_configs:
  - job_name: labmesh
    scrape_interval: 15s
    authorization:
      credentials_file: labmesh.key # labmesh key create --role observer --name prometheus > labmesh.key
    static_configs:
      - targets: ["localhost:8080"] # list every node: counters grow on whichever node leads
    # Nodes that listen beyond loopback speak TLS:
    # scheme: https
    # tls_config: {ca_file: labmesh-nodes.crt}
