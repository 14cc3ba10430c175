import { ask } from '../parts/question.js'
import { saveFile } from '../parts/save-file.js'
import { packed } from '../parts/tar.js'
import { pageOf } from '../state/address.js'
import { call, route, textOf } from '../state/calls.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { counted } from '../words/numbers.js'

/**
 * Work on all hosts, and what is kept elsewhere for a bad day.
 * @param {Cluster} cluster
 * @param {Session | null | undefined} session
 * @param {ClusterUpdateStatus | undefined} update
 * @returns {Action[][]}
 */
export function maintenanceActions(cluster, session, update) {
  const mayNot = refusal(session, 'administrator')
  const name = session?.cluster ?? ''
  return [
    [
      {
        label: 'Update hosts…', to: pageOf('update-hosts'),
        reason: mayNot ?? (update?.isUnderWay ? 'An update is in progress.' : undefined),
      },
      {
        label: 'Stop update', run: () => order('Stopping the update', 'DELETE', route('cluster', 'update')),
        reason: mayNot ?? (update?.isUnderWay ? undefined : 'No update is in progress.'),
      },
      { label: 'Save all VMs…', run: () => saveAll(name), isDangerous: true, reason: mayNot },
      { label: 'Shut down all VMs…', run: () => shutDown(name, cluster.machines.size), isDangerous: true, reason: mayNot },
    ],
    [
      { label: 'Download configuration', run: () => saveConfiguration(name), reason: mayNot },
      { label: 'Restore configuration…', to: pageOf('restore'), reason: mayNot },
    ],
    [{ label: 'Download support bundle', run: () => saveBundle(name), reason: mayNot }],
  ]
}

/** @param {string} cluster @param {number} machines */
const shutDown = (cluster, machines) => ask({
  title: 'Shut down all VMs?', yes: 'Shut down all', isDangerous: true,
  field: { label: `Type "${cluster}" to confirm.`, mustBe: cluster },
  text: `This shuts down ${counted(machines, 'VM')} in ${cluster} so that you can power off the hosts. VMs that are still running after `
    + 'four minutes are powered off. The VMs start again when their nodes restart or are resumed.',
  submit: (_, callbacks) =>
    order(`Shutting down all VMs of ${cluster}`, 'POST', route('cluster', 'shutdown'), undefined, callbacks),
})

/** @param {string} cluster */
const saveAll = cluster => ask({
  title: 'Save all VMs?', yes: 'Save all', isDangerous: true, field: { label: `Type "${cluster}" to confirm.`, mustBe: cluster },
  text: 'This writes the memory of all running VMs to their volumes and stops them, so that you can power off the hosts. '
    + 'The VMs continue when their nodes restart or are resumed.',
  submit: (_, callbacks) => order(`Saving all VMs of ${cluster}`, 'POST', route('cluster', 'save'), undefined, callbacks),
})

const today = () => new Date().toISOString().slice(0, 10)

/** @param {string} cluster */
const saveConfiguration = cluster => order('Downloading the configuration', async () =>
  saveFile(`apus-${cluster}-${today()}.json`, await textOf(route('cluster', 'backup')), 'application/json'))

/** What the cluster says of itself; the rest are logs of the hosts. */
const told = { nodes: ['nodes'], disks: ['disks'], events: ['cluster', 'events', '0'], migrations: ['migrations'], cluster: ['cluster'], tasks: ['tasks'] }

/** @param {string} cluster */
const saveBundle = cluster => order('Creating the support bundle', async () => {
  const name = `apus-support-${cluster}-${today()}`
  /** @type {Record<string, string>} */
  const files = {}
  for (const [name, path] of Object.entries(told)) files[`${name}.json`] = await textOf(route(...path))
  /** @type {VMStatus[]} */
  const machines = await call('GET', route('machines'))
  files['machines.json'] = JSON.stringify(machines.map(withoutSecrets), null, 2)
  /** @type {HostEvidence[]} */
  const hosts = await call('GET', route('support'))
  for (const { node, parts } of hosts) for (const { name, text } of parts) files[`${node}-${name}.txt`] = text
  saveFile(`${name}.tar.gz`, await packed(name, files))
})

/**
 * What cloud images are told is nobody's business.
 * @param {VMStatus} machine
 */
const withoutSecrets = machine => JSON.parse(JSON.stringify(machine, (key, value) => key === 'cloudInit' ? undefined : value))
