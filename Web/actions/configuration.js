import { saveFile } from '../parts/save-file.js'
import { pageOf } from '../state/address.js'
import { call, route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { machineRefusal } from '../state/session.js'

/**
 * `apus apply` and `apus export`.
 * @param {Session | null | undefined} session
 * @returns {Action[]}
 */
export const configurationActions = session => [
  { label: 'Apply YAML…', to: pageOf('apply'), reason: machineRefusal(session, 'operator') },
  { label: 'Export as YAML', run: download },
]

const download = () => order('Exporting the configuration', async () => {
  /** @type {ConfigurationFile[]} */
  const files = await call('GET', route('export'))
  saveFile('apus.yaml', files.map(file => file.text).join('---\n'), 'application/yaml')
})
