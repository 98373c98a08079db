# Scrapes the three nodes of `make start-cluster`. Use a separate job for each cluster, with a name that starts with "dengine".
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: dengine
    static_configs:
      - targets: ["127.0.0.1:8081", "127.0.0.1:8082", "127.0.0.1:8083"]
