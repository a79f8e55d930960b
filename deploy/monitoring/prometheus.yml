# Scrapes each node with a token that has the monitoring:read permission.
rule_files:
  - rules.yml

scrape_configs:
  - job_name: kintsugi
    scrape_interval: 15s
    scheme: https
    authorization:
      credentials_file: kintsugi.token
    tls_config:
      # The CA, or the node's self-signed <data>/tls/cert.pem.
      ca_file: cert.pem
    static_configs:
      - targets: ["localhost:9000"]
