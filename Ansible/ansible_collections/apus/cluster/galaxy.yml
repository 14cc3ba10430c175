namespace: apus
name: cluster
version: 1.0.0
readme: README.md
description: Manage the VMs of an Apus cluster and use them as an inventory.
authors: [The Apus project]
license: [Apache-2.0]
tags: [infrastructure, linux]
