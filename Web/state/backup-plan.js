import { startTimeOf } from '../words/backups.js'
import { isOperatorName } from '../words/names.js'

/** The form of a new backup plan. The defaults are those of `apus backup add`. */
export const newPlanForm = {
  name: '', repository: '', user: '', password: '', key: '', machines: /** @type {string[]} */ ([]), tag: '', time: '01:30', timeZone: '', interval: '',
  keep: { hours: '0', days: '7', weeks: '4', months: '12', years: '0' },
  region: '', bucketLookup: 'auto', proxy: '', proxyUser: '', proxyPassword: '',
  isAppendOnly: false, isVerified: true, adopts: false, replacesRepository: false,
}
/** @typedef {typeof newPlanForm} PlanForm interval: in minutes, empty for one run a day; timeZone: empty for that of the node */

const maxRetentionCount = 1000

/**
 * Fills the form from an existing plan. The API does not return the login or the key, so those fields stay empty.
 * @param {BackupPlan} plan
 * @returns {PlanForm}
 */
export function planFormOf(plan) {
  const { name, repository, machines = [], tag = '', timeZone, intervalMinutes, keep: { hours = 0, days, weeks, months, years } } = plan
  return {
    ...newPlanForm, ...plan.s3, name, repository, machines, tag, timeZone,
    time: startTimeOf(plan), interval: String(intervalMinutes ?? ''),
    keep: { hours: String(hours), days: String(days), weeks: String(weeks), months: String(months), years: String(years) },
    isAppendOnly: plan.isAppendOnly === true, isVerified: plan.isVerified !== false,
  }
}

/**
 * Whether the repository is on a server, not in a directory.
 * @param {PlanForm} form
 */
export const isOnServer = ({ repository }) => /^(rest|s3|sftp):/.test(repository.trim())

/**
 * Whether the repository takes a user name and a password. SFTP uses the SSH keys of the nodes.
 * @param {PlanForm} form
 */
export const takesLogin = ({ repository }) => /^(rest|s3):/.test(repository.trim())

/** @param {PlanForm} form */
export const usesS3 = ({ repository }) => repository.trim().startsWith('s3:')

/** @param {PlanForm} form */
export const usesProxy = form => usesS3(form) && form.proxy.trim() !== ''

/**
 * The S3 settings to send. Unchanged fields yield undefined, which keeps the stored settings that other plans may share.
 * @param {PlanForm} form
 * @param {BackupPlan} [original]
 * @returns {BackupPlan['s3']}
 */
function changedS3Settings(form, original) {
  const [region, proxy] = [form.region.trim() || undefined, form.proxy.trim() || undefined]
  const bucketLookup = form.bucketLookup === 'dns' || form.bucketLookup === 'path' ? form.bucketLookup : undefined
  const stored = original?.repository === form.repository.trim() ? original.s3 : undefined
  const isChanged = region !== stored?.region || bucketLookup !== stored?.bucketLookup || proxy !== stored?.proxy
  return usesS3(form) && isChanged ? { region, bucketLookup, proxy } : undefined
}

/**
 * Whether the plan deletes old backups. An append-only server applies its own retention.
 * @param {PlanForm} form
 */
export const prunes = form => !(form.isAppendOnly && isOnServer(form))

/**
 * Parses `01:30` into minutes after midnight.
 * @param {string} time
 */
export function minuteOf(time) {
  const match = /^([01]?\d|2[0-3]):([0-5]\d)$/.exec(time.trim())
  return match ? Number(match[1]) * 60 + Number(match[2]) : undefined
}

const nameRule = 'Use lowercase letters, digits and hyphens.'

/**
 * Validates the form. An empty name or repository has no message; `canSave` covers those.
 * @param {PlanForm} form
 * @param {string[]} otherPlans the names of the other plans, which saving under the same name would replace
 * @returns {Partial<Record<'name' | 'repository' | 'login' | 'proxy' | 'proxyLogin' | 'tag' | 'time' | 'keep', string>>}
 */
export function planProblems(form, otherPlans) {
  const [repository, tag] = [form.repository.trim(), form.tag.trim()]
  // An empty count is invalid: read as 0, it would delete backups.
  const counts = Object.values(form.keep).map(count => /^\d+$/.test(count) ? Number(count) : NaN)
  const isRetentionValid = counts.every(count => count <= maxRetentionCount) && counts.some(count => count > 0)
  return {
    ...form.name && !isOperatorName(form.name) && { name: nameRule },
    ...otherPlans.includes(form.name) && { name: 'A plan with this name already exists.' },
    ...repository && !repository.startsWith('/') && !isOnServer(form)
      && { repository: 'Enter an absolute path, or an address that starts with rest:, s3: or sftp:.' },
    ...takesLogin(form) && !form.user.trim() !== !form.password && { login: 'Fill in both login fields, or leave both empty.' },
    ...usesProxy(form) && !/^https?:\/\/[^\s/@]+\/?$/.test(form.proxy.trim()) && { proxy: 'Enter http://HOST:PORT, without credentials.' },
    ...usesProxy(form) && !form.proxyUser.trim() !== !form.proxyPassword && { proxyLogin: 'Fill in both proxy login fields, or leave both empty.' },
    ...tag && !isOperatorName(tag) && { tag: `Enter one tag. ${nameRule}` },
    ...minuteOf(form.time) === undefined && { time: 'Enter a time from 00:00 to 23:59.' },
    ...!isRetentionValid && { keep: `Enter a number from 0 to ${maxRetentionCount} in each retention field. At least one must be above 0.` },
  }
}

/** @param {PlanForm} form @param {string[]} otherPlans */
export const canSave = (form, otherPlans) =>
  Boolean(form.name && form.repository.trim()) && Object.keys(planProblems(form, otherPlans)).length === 0

/**
 * Builds the request for a valid form.
 * @param {PlanForm} form
 * @param {BackupPlan} [original] the plan that is edited; fields that the form lacks keep their value
 * @returns {SetBackupPlanRequest}
 */
export function planRequestOf(form, original) {
  const { keep, machines } = form
  return {
    plan: {
      ...original, name: form.name, repository: form.repository.trim(), s3: changedS3Settings(form, original),
      machines: machines.length ? machines : undefined, tag: form.tag.trim() || undefined,
      minute: Number(minuteOf(form.time)), timeZone: form.timeZone.trim(), intervalMinutes: Number(form.interval) || undefined,
      keep: {
        hours: Number(keep.hours) || undefined, days: Number(keep.days), weeks: Number(keep.weeks), months: Number(keep.months),
        years: Number(keep.years),
      },
      isAppendOnly: prunes(form) ? undefined : true, isVerified: form.isVerified ? undefined : false,
    },
    key: form.key || undefined,
    login: takesLogin(form) && form.password ? { user: form.user.trim(), password: form.password } : undefined,
    proxyLogin: usesProxy(form) && form.proxyPassword ? { user: form.proxyUser.trim(), password: form.proxyPassword } : undefined,
    adopts: form.adopts || undefined, replacesRepository: form.replacesRepository || undefined,
  }
}

/**
 * Builds the request that adds the repository of a form without a plan.
 * @param {PlanForm} form
 */
export function repositoryRequestOf(form) {
  const { plan, key, login, proxyLogin } = planRequestOf(form)
  return { location: plan.repository, s3: plan.s3, key, login, proxyLogin }
}
