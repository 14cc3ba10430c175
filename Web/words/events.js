/** @typedef {NonNullable<ClusterEvent['changes']>[number]} SettingChange */

/**
 * One change as plain text, such as "memory: 1 GiB → 2 GiB" or "rules: added in accept tcp port 22".
 * @param {SettingChange} change
 */
export const changeText = ({ setting, old, new: now }) =>
  `${setting}: ${old === undefined ? now === undefined ? 'changed' : `added ${now}` : now === undefined ? `removed ${old}` : `${old} → ${now}`}`

/**
 * The first changes of an event. Those that contain a searched word come first, so that a long list does not hide the match.
 * @param {SettingChange[]} changes
 * @param {string} search
 * @param {number} count
 */
export function leadingChanges(changes, search, count) {
  if (changes.length <= count) return changes
  const words = search.toLowerCase().split(/\s+/).filter(Boolean)
  const hits = (/** @type {SettingChange} */ change) => words.filter(word => changeText(change).toLowerCase().includes(word)).length
  return [...changes].sort((a, b) => hits(b) - hits(a)).slice(0, count)
}

/**
 * The cause of an event, unless it only repeats the user.
 * @param {ClusterEvent} event
 */
export const causeOf = ({ cause, user }) => user && cause?.replace(/^requested by |\.$/gi, '') === user ? undefined : cause

/**
 * The CSV columns of an event.
 * @param {ClusterEvent} event
 * @param {string} [node] the name of its node
 */
export const eventRecord = ({ id, time, severity, kind, sentence, changes = [], cause, user, machine }, node) => ({
  ID: id, Time: new Date(time), Severity: severity, Kind: kind, Event: sentence, Changes: changes.map(changeText).join('\n'), Cause: cause,
  User: user, VM: machine, Node: node,
})
