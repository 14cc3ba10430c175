import { h } from './element.js'

/**
 * Reports a library that could not be downloaded. Browsers remember a failed module until the page is reloaded, so a retry would fail too.
 * @param {{ library: string, debianPackage: string }} props
 */
export const LoadFailure = ({ library, debianPackage }) => h('p', { role: 'alert' },
  `The browser could not load ${library}. If the error persists, install the package ${debianPackage} on the node and restart the node service. `,
  h('button.button.is-slim', { onClick: () => location.reload() }, 'Reload page'))
