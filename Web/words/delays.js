import { listed } from './numbers.js'
import { duration } from './times.js'

/** @type {Record<DataSource, string>} */
const sourceLabels = {
  cluster: 'Cluster status', nodes: 'Nodes', machines: 'VMs', disks: 'Storage', tasks: 'Tasks', load: 'CPU and memory usage', events: 'Events',
}

/** @param {number} seconds */
export const ageText = seconds => duration(Math.max(1, Math.round(seconds)) * 1000)

/**
 * Says which data is out of date, and how old it is. The headline has no ages, so that a screen reader does not repeat it.
 * @param {Pick<Cluster, 'delayed' | 'awaited'>} cluster
 */
export const delayText = ({ delayed, awaited }) => ({
  headline: `Some data is out of date: ${listed(delayed.map(({ source }) => sourceLabels[source]))}.`,
  details: delayed.map(({ source, ageSeconds }) =>
    `${sourceLabels[source]}: ${awaited.includes(source) ? `no data for ${ageText(ageSeconds)}` : `last updated ${ageText(ageSeconds)} ago`}.`).join(' '),
})
