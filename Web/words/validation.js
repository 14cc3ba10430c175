/** The categories of tests, with what they tell. A test is named category/name. */
export const categories = [
  { id: 'inventory', title: 'Inventory', purpose: 'Lists the hardware and software of each node' },
  {
    id: 'network', title: 'Network', purpose: 'Checks connectivity between all nodes',
    noticed: 'The network between the nodes is saturated for a few seconds.',
  },
  { id: 'storage', title: 'Storage', purpose: 'Checks that the shared disks support clustering', noticed: 'Disks are read at full speed for a few seconds.' },
  { id: 'system', title: 'System Configuration', purpose: 'Checks that the hosts are configured consistently and correctly for a cluster' },
  {
    id: 'hypervisor', title: 'Hypervisor', purpose: 'Checks that VMs can run on each node and migrate between nodes',
    noticed: 'Small test VMs use one CPU and 64 MiB of memory on each node for a few seconds.',
  },
  { id: 'cluster', title: 'Cluster Configuration', purpose: 'Checks the health of an existing cluster' },
]

/** @param {string} test */
export const categoryOf = test => test.split('/')[0]

export const disksNoticed = 'The nodes disconnect their sessions to the disks used for write tests, and then log in again.'
