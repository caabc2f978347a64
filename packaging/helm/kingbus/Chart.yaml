apiVersion: v2
name: kingbus
description: A highly available MySQL binlog server
type: application
version: 0.9.0
appVersion: "0.9.0"
kubeVersion: ">=1.25.0-0"
