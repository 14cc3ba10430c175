import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { MultiPicker } from '../parts/picker.js'
import { TagField } from '../parts/tag-field.js'
import { isOnServer, prunes, takesLogin, usesProxy, usesS3 } from '../state/backup-plan.js'
import { vmChoicesIn } from '../state/choices.js'
import { useCluster } from '../state/store.js'
import { intervalText, retentionPeriods } from '../words/backups.js'
import { ShareField } from './share-field.js'

/** @typedef {import('../state/backup-plan.js').PlanForm} PlanForm */
/**
 * @typedef {object} Props
 * @property {PlanForm} form
 * @property {(part: Partial<PlanForm>) => void} set
 * @property {ReturnType<typeof import('../state/backup-plan.js').planProblems>} problems
 * @property {boolean} isNew
 */

const commonIntervalMinutes = [720, 480, 360, 240, 180, 120, 60, 30, 15]
const secretAttributes = { type: 'password', autoComplete: 'new-password' }

/**
 * The fields of a backup plan.
 * @param {Props} props
 */
export const PlanFields = props => together(
  h(RepositoryFields, props), usesS3(props.form) && h(S3Fields, props),
  h(ScheduleFields, props), h(RetentionFields, props), h(OptionFields, props))

/** @param {Props} props */
function RepositoryFields({ form, set, problems, isNew }) {
  const cluster = useCluster()
  return h('div.fields',
    isNew && h(TextField, {
      label: 'Name', hint: problems.name, value: form.name, set: name => set({ name }),
      attributes: { autoFocus: true, placeholder: 'nightly', 'aria-invalid': 'name' in problems },
    }),
    h(AccessFields, { form, set, problems }),
    h(MultiPicker, {
      label: 'VMs', hint: 'Select none to back up all VMs, including future ones.', placeholder: 'All VMs', empty: 'The cluster has no VMs.',
      choices: vmChoicesIn(cluster), values: form.machines, set: machines => set({ machines }),
    }),
    h(TagField, {
      hint: problems.tag ?? 'Optional. Limits the plan to VMs with this tag.', value: form.tag, set: tag => set({ tag }), isInvalid: 'tag' in problems,
    }))
}

/**
 * The location, login and encryption key of a repository.
 * @param {Omit<Props, 'isNew'>} props
 */
export function AccessFields({ form, set, problems }) {
  const isS3 = usesS3(form)
  return together(
    h(ShareField, { use: 'backups', value: form.repository, onChange: repository => set({ repository }) }),
    h(TextField, {
      label: 'Repository', value: form.repository, set: repository => set({ repository }),
      hint: problems.repository ?? 'A directory that all nodes mount, rest:https://HOST/PATH, s3:https://HOST/BUCKET or sftp:USER@HOST:/PATH.',
      attributes: { placeholder: '/mnt/nas/apus', 'aria-invalid': 'repository' in problems },
    }),
    takesLogin(form) && together(
      h(TextField, { label: isS3 ? 'Access key ID' : 'User', value: form.user, set: user => set({ user }), attributes: { autoComplete: 'off' } }),
      h(TextField, {
        label: isS3 ? 'Secret access key' : 'Password', value: form.password, set: password => set({ password }),
        hint: problems.login ?? 'Leave both fields empty to use the stored login of this repository, if it has one.',
        attributes: { ...secretAttributes, 'aria-invalid': 'login' in problems },
      })),
    h(TextField, {
      label: 'Encryption key', hint: 'Optional. Enter it only for an existing repository that this cluster has no key for.',
      value: form.key, set: key => set({ key }), attributes: secretAttributes,
    }))
}

/** @param {Omit<Props, 'isNew'>} props */
export const S3Fields = ({ form, set, problems }) => together(
  h('h3', 'S3 settings'),
  h('p', 'These settings apply to all plans of the repository. If you change none of them, the repository keeps its stored settings.'),
  h('div.fields',
    h(TextField, { label: 'Region', hint: 'Leave empty to query the server.', value: form.region, set: region => set({ region }) }),
    h(ChoiceField, {
      label: 'Bucket lookup', value: form.bucketLookup, set: bucketLookup => set({ bucketLookup }),
      options: [['auto', 'Automatic'], ['dns', 'Virtual-hosted style (DNS)'], ['path', 'Path style']],
    }),
    h(TextField, {
      label: 'Proxy', hint: problems.proxy ?? 'Leave empty for a direct connection.', value: form.proxy, set: proxy => set({ proxy }),
      attributes: { placeholder: 'http://proxy.example.org:3128', 'aria-invalid': 'proxy' in problems },
    }),
    usesProxy(form) && together(
      h(TextField, { label: 'Proxy user', value: form.proxyUser, set: proxyUser => set({ proxyUser }), attributes: { autoComplete: 'off' } }),
      h(TextField, {
        label: 'Proxy password', value: form.proxyPassword, set: proxyPassword => set({ proxyPassword }),
        hint: problems.proxyLogin ?? 'Leave both fields empty to use the stored login of this proxy, if it has one.',
        attributes: { ...secretAttributes, 'aria-invalid': 'proxyLogin' in problems },
      }))))

/** @param {Props} props */
function ScheduleFields({ form, set, problems }) {
  // The CLI accepts more intervals than this list, so the plan's own is added.
  const [intervals] = useState(() => [...new Set([...commonIntervalMinutes, Number(form.interval)])].filter(Boolean).sort((a, b) => b - a))
  return together(
    h('h3', 'Schedule'),
    h('div.fields',
      h(TextField, {
        label: 'Start time', hint: problems.time, value: form.time, set: time => set({ time }),
        attributes: { placeholder: 'HH:MM', 'aria-invalid': 'time' in problems },
      }),
      h(TextField, {
        label: 'Time zone', hint: 'Leave empty for the time zone of this node.', value: form.timeZone, set: timeZone => set({ timeZone }),
        attributes: { placeholder: 'Europe/Berlin' },
      }),
      h(ChoiceField, {
        label: 'Interval', value: form.interval, set: interval => set({ interval }),
        options: [undefined, ...intervals].map(minutes => /** @type {[string, string]} */ ([String(minutes ?? ''), intervalText(minutes)])),
      })))
}

/** @param {Props} props */
const RetentionFields = ({ form, set, problems }) => together(
  h('h3', 'Retention'),
  isOnServer(form) && h(CheckField, {
    label: 'The server is append-only', hint: 'Nodes cannot delete backups, so the server must remove old ones.',
    isOn: form.isAppendOnly, set: isAppendOnly => set({ isAppendOnly }),
  }),
  (prunes(form) || problems.keep) && together(
    h('p', 'For each VM, the plan keeps the newest backup of this many hours, days, weeks, months and years.'),
    h('div.fields',
      retentionPeriods.map(([period, adjective]) => h(TextField, {
        key: period, label: `${adjective} backups`, value: form.keep[period], set: count => set({ keep: { ...form.keep, [period]: count } }),
        attributes: { type: 'number', min: 0, 'aria-invalid': 'keep' in problems },
      })),
      problems.keep && h('p.hint', problems.keep))))

/** @param {Props} props */
const OptionFields = ({ form, set }) => together(
  h('h3', 'Options'),
  h(CheckField, {
    label: 'Verify backups every week', hint: 'Starts a backup of each VM in an isolated network.',
    isOn: form.isVerified, set: isVerified => set({ isVerified }),
  }),
  h(CheckField, {
    label: 'Adopt backups of other clusters', hint: 'Applies the retention to backups that they created under this plan name.',
    isOn: form.adopts, set: adopts => set({ adopts }),
  }),
  h(CheckField, {
    label: 'Accept a replaced repository', hint: 'Allows a new or different repository at a location that the cluster already uses.',
    isOn: form.replacesRepository, set: replacesRepository => set({ replacesRepository }),
  }))
