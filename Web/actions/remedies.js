import { acknowledge } from './acknowledgments.js'
import { clusterActions } from './cluster.js'
import { machineActions } from './machines.js'
import { nodeActions } from './nodes.js'
import { settingActions } from './vm-settings.js'

/**
 * The actions that messages and warnings offer. `main.js` passes them to the components, because actions open dialogs that show messages.
 * @type {RemedyActions}
 */
export const remedyActions = {
  acknowledge,
  onPage(address, cluster, session) {
    const [, place, name] = address.split('/')
    const [machine, node] = [place === 'machines' && cluster.machines.get(name), place === 'nodes' && cluster.nodes.get(name)]
    if (machine) return [...machineActions([machine], session), settingActions(machine, session)]
    return node ? nodeActions(node, cluster, session) : place ? [] : clusterActions(cluster, session)
  },
}
