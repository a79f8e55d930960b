apiVersion: v2
name: kintsugi
description: Self-healing S3-compatible object storage
type: application
version: 1.0.0-rc.4-SNAPSHOT
appVersion: 1.0.0-rc.4-SNAPSHOT
kubeVersion: ">=1.27.0-0"
