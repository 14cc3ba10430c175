// The warnings and failures of a validation, grouped so that each text appears once.
import { listed } from '../words/numbers.js'

/** @typedef {{ text: string, subjects: string[] }} Reason subjects: all nodes, paths or disks that the text applies to */

/**
 * @typedef {object} FindingGroup the findings of a test that have the same verdict
 * @property {string} title
 * @property {Verdict} verdict
 * @property {{ remedy?: string, reasons: Reason[] }[]} remedies each with the findings that it resolves
 */

/** @param {{ verdict?: Verdict }} result */
export const needsAction = ({ verdict }) => verdict === 'failure' || verdict === 'warning'

/**
 * What a finding is about, such as "n1 to n2, cluster". Empty if it is about the whole cluster.
 * @param {ValidationFinding} finding
 */
export const subjectOf = ({ subject: { node, peer, disk, network, item } }) =>
  [node && peer ? `${node} to ${peer}` : node, disk, network, item].filter(Boolean).join(', ')

/**
 * Returns the first item that matches, and appends `fallback` if there is none.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => boolean} matches
 * @param {T} fallback
 */
const findOrAdd = (items, matches, fallback) => items.find(matches) ?? items[items.push(fallback) - 1]

/**
 * Groups the warnings and failures of all nodes. Failures come first.
 * @param {TestResult[]} results
 * @returns {FindingGroup[]}
 */
export function findingGroups(results) {
  /** @type {FindingGroup[]} */
  const groups = []
  for (const { title, findings } of results) {
    for (const finding of findings.filter(needsAction)) {
      const { verdict, cure: remedy, reason: text, subject: { node, peer } } = finding
      // Two categories can have a test with the same title and the same findings.
      const { remedies } = findOrAdd(groups, group => group.title === title && group.verdict === verdict, { title, verdict, remedies: [] })
      const { reasons } = findOrAdd(remedies, other => other.remedy === remedy, { remedy, reasons: [] })
      const reason = findOrAdd(reasons, other => other.text === text, { text, subjects: [] })
      const subject = node && peer ? `${node} to ${peer}` : node ?? subjectOf(finding)
      if (subject && !reason.subjects.includes(subject)) reason.subjects.push(subject)
    }
  }
  return groups.sort((a, b) => Number(b.verdict === 'failure') - Number(a.verdict === 'failure'))
}

/**
 * A reason with its subjects in front, unless it names all of them itself.
 * @param {Reason} reason
 */
export function reasonText({ text, subjects }) {
  const words = text.split(/[^\w-]+/)
  return subjects.every(subject => subject.split(' to ').every(name => words.includes(name))) ? text : `${listed(subjects)}: ${text}`
}
