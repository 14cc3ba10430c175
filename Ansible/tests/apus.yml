plugin: apus.cluster.vms
tags: [web-shop]
strict: true
compose:
  copied_description: apus_description
groups:
  small: apus_memory_mib < 1024
