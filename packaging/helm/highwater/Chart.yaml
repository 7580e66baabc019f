apiVersion: v2
name: highwater
description: A replicated log that speaks Kafka's protocol
type: application
version: 0.4.0
appVersion: "0.4.0"
