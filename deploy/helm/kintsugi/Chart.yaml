apiVersion: v2
name: kintsugi
description: Self-healing S3-compatible object storage
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.25.0-0"
