import { useAddress } from '../state/address.js'
import { manualAddress } from '../state/manual.js'
import { helpSection } from '../words/help.js'
import { h } from './element.js'
import { Icon } from './sign.js'

/**
 * Links to the section of the manual for the current page. It opens another browser tab, so that a form keeps its input.
 * @param {{ topic?: string }} props topic: a key of `helpSections`, if the address does not determine the section
 */
export function HelpLink({ topic }) {
  const { parts } = useAddress()
  return h('a.help', { href: manualAddress(helpSection(topic ? [topic] : parts)), target: '_blank', title: 'Open the manual in a new tab' },
    h(Icon, { name: 'help' }), 'Help')
}
