import { useEffect, useState } from '../parts/element.js'
import { isOperatorName } from '../words/names.js'
import { call, reasonOf, route } from './calls.js'

/** The check queries every node, so it waits for a pause in typing. */
const typingPause = 300

/**
 * The part of a definition that decides where the VM can start. Other fields of a form can be incomplete, or change at each render.
 * @param {VMDefinition} definition
 * @param {string} id
 * @returns {VMDefinition}
 */
const requirementsOf = ({ name, memoryMiB, cpuModel, cpuFeatures, machineType, firmware, guest, secureBoot, tpm, isTemplate, interfaces, pciDevices, usbDevices }, id) => ({
  // The notes about host devices name the VM.
  id, name: (pciDevices || usbDevices) && isOperatorName(name) ? name : 'vm',
  memoryMiB, vcpus: 1, cpuModel, cpuFeatures, machineType, firmware, guest, secureBoot, tpm, isTemplate,
  vnc: true, onCrash: 'restart', disks: [], pciDevices, usbDevices,
  interfaces: interfaces.map(({ bridge, network, vlans }, index) => ({ name: `net${index}`, mac: `52:54:00:00:00:0${index}`, bridge, network, vlans })),
})

/**
 * The server's warning if no node could start a VM, and its notes about host devices. A failed check is a warning of its own, and does not block the form.
 * @param {VMDefinition} definition
 * @param {string} [id] the UUID of an existing VM
 * @returns {{ warnings: string[], notes?: string[] }}
 */
export function useStartOutlook(definition, id = '00000000-0000-4000-8000-000000000000') {
  const [{ warning, notes }, setOutlook] = useState(/** @type {StartOutlook} */ ({}))
  const body = requirementsOf(definition, id)
  useEffect(() => {
    if (!body.machineType || !Number.isSafeInteger(body.memoryMiB)) return
    let isWanted = true
    const timer = setTimeout(async () => {
      /** @type {StartOutlook} */
      const outlook = await call('POST', route('vm-settings', 'check'), body)
        .catch(error => ({ warning: `Cannot check whether a node can start the VM. ${reasonOf(error)}` }))
      if (isWanted) setOutlook(outlook)
    }, typingPause)
    return () => { isWanted = false; clearTimeout(timer) }
  }, [JSON.stringify(body)])
  return { warnings: warning ? [warning] : [], notes }
}
