import { ageText } from './conditions.js'
import { listed } from './numbers.js'

/** @type {Record<DataSource, string>} */
const sourceLabels = {
  cluster: 'Cluster status', nodes: 'Nodes', machines: 'VMs', disks: 'Storage', tasks: 'Tasks', load: 'CPU and memory usage', events: 'Events',
}

/**
 * Says which data is out of date, and how old it is. The headline has no ages, so that a screen reader does not repeat it.
 * @param {Pick<Cluster, 'delayed' | 'awaited'>} cluster
 */
export function delayText({ delayed, awaited }) {
  /** @param {Delay} delay */
  const age = ({ source, ageSeconds }) => awaited.includes(source) ? `No data for ${ageText(ageSeconds)}.` : `Last updated ${ageText(ageSeconds)} ago.`
  return {
    headline: `Some data is out of date: ${listed(delayed.map(({ source }) => sourceLabels[source]))}.`,
    details: delayed.length === 1 ? age(delayed[0]) : delayed.map(delay => `${sourceLabels[delay.source]}: ${age(delay)}`).join(' '),
  }
}
