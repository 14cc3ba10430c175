import assert from 'node:assert/strict'
import { test } from 'node:test'
import { canSave, newPlanForm, planFormOf, planProblems, planRequestOf } from '../state/backup-plan.js'
import { guestPaths, isOfOtherMachine, locationsOf, repeatedName } from '../state/backups.js'
import { retentionOf, scheduleOf } from '../words/backups.js'

const plan = {
  name: 'shop', repository: 'rest:https://vault.example.org/apus', machines: ['web1', 'web2'], tag: 'shop', minute: 5, timeZone: 'Europe/Berlin',
  intervalMinutes: 90, keep: { hours: 24, days: 3, weeks: 0, months: 6, years: 2 }, isAppendOnly: true, isVerified: false,
}
const form = { ...newPlanForm, name: 'nightly', repository: '/mnt/nas/apus' }
/** The request as the node receives it, without undefined fields. */
const sent = (form, original) => JSON.parse(JSON.stringify(planRequestOf(form, original)))

test('A new plan has the defaults of the CLI', () => {
  assert.deepEqual(sent(form), {
    plan: { name: 'nightly', repository: '/mnt/nas/apus', minute: 90, timeZone: '', keep: { days: 7, weeks: 4, months: 12, years: 0 } },
  })
})

test('Editing the start time keeps all other fields and sends no credentials', () => {
  const original = { ...plan, futureField: 1 }
  assert.deepEqual(sent(planFormOf(original), original), { plan: original })
  assert.deepEqual(sent({ ...planFormOf(original), time: '23:59' }, original), { plan: { ...original, minute: 1439 } })
})

test('Cleared fields are removed from the plan', () => {
  const cleared = { ...planFormOf(plan), machines: [], tag: '', interval: '', isAppendOnly: false, isVerified: true }
  assert.deepEqual(Object.keys(sent(cleared, plan).plan).sort(), ['keep', 'minute', 'name', 'repository', 'timeZone'])
})

test('The login and append-only mode are sent only to repositories that support them', () => {
  const request = repository => sent({ ...form, repository, user: 'apus', password: ' secret ', isAppendOnly: true })
  assert.deepEqual(request('s3:https://s3.example.org/bucket').login, { user: 'apus', password: ' secret ' })
  assert.equal(request('s3:https://s3.example.org/bucket').plan.isAppendOnly, true)
  assert.equal(request('sftp:apus@nas:/backups').login, undefined)
  assert.deepEqual(request('/mnt/nas/apus'), sent(form))
})

test('S3 settings are sent only when they change, and only to an S3 repository', () => {
  const s3 = { region: 'north-1', bucketLookup: 'dns', proxy: 'http://proxy.example.org:3128' }
  const original = { ...plan, repository: 's3:https://s3.example.org/bucket', s3 }
  const edited = change => sent({ ...planFormOf(original), ...change }, original)
  assert.equal(edited({}).plan.s3, undefined)
  assert.deepEqual(edited({ region: 'south-1' }).plan.s3, { ...s3, region: 'south-1' })
  assert.deepEqual(edited({ region: '', bucketLookup: 'auto', proxy: '' }).plan.s3, {})
  assert.deepEqual(edited({ repository: 's3:https://s3.example.org/other' }).plan.s3, s3)
  assert.equal(edited({ repository: '/mnt/nas' }).plan.s3, undefined)
  assert.deepEqual(edited({ proxyUser: 'anna', proxyPassword: 'secret' }).proxyLogin, { user: 'anna', password: 'secret' })
  assert.deepEqual(Object.keys(planProblems({ ...planFormOf(original), proxy: 'http://a:b@proxy', proxyUser: 'a' }, [])), ['proxy', 'proxyLogin'])
})

test('The key and the overrides are sent when they are set', () => {
  assert.deepEqual(sent({ ...form, key: 'abcd', adopts: true, replacesRepository: true }),
    { ...sent(form), key: 'abcd', adopts: true, replacesRepository: true })
})

test('An invalid field has a message and prevents saving', () => {
  const keep = counts => ({ keep: { ...form.keep, ...counts } })
  const cases = [
    ['name', { name: 'Nightly' }], ['name', { name: 'shop' }], ['repository', { repository: 'nas/apus' }],
    ['login', { repository: plan.repository, user: 'apus' }], ['login', { repository: plan.repository, password: 'secret' }],
    ['tag', { tag: 'a b' }], ['time', { time: '24:00' }], ['time', { time: '1:5' }],
    ['keep', keep({ days: '' })], ['keep', keep({ days: '-1' })], ['keep', keep({ days: '1.5' })], ['keep', keep({ years: '1001' })],
    ['keep', keep({ days: '0', weeks: '0', months: '0' })],
  ]
  for (const [field, part] of cases) {
    assert.deepEqual(Object.keys(planProblems({ ...form, ...part }, ['shop'])), [field], JSON.stringify(part))
    assert.equal(canSave({ ...form, ...part }, ['shop']), false)
  }
  assert.equal(canSave({ ...form, time: '0:00' }, ['shop']), true)
  assert.equal(canSave({ ...form, name: '' }, []), false)
  assert.equal(canSave({ ...form, repository: ' ' }, []), false)
})

test('The schedule shows the interval, and the retention omits unused periods', () => {
  assert.deepEqual([undefined, 15, 90, 240].map(intervalMinutes => scheduleOf({ ...plan, intervalMinutes })),
    ['Every day at 00:05', 'Every 15 min from 00:05', 'Every 1 h 30 min from 00:05', 'Every 4 h from 00:05'])
  assert.equal(retentionOf({ keep: plan.keep }), '24 hourly, 3 daily, 6 monthly and 2 yearly')
  assert.match(retentionOf(plan), /append-only/)
})

test('A backup belongs to a different VM only if both UUIDs are known and differ', () => {
  const machine = { machine: { definition: { id: 'A' } } }
  assert.deepEqual(['A', 'B', undefined].map(machineID => isOfOtherMachine({ machineID }, machine)), [false, true, false])
  assert.equal(isOfOtherMachine({ machineID: 'B' }, undefined), false)
})

test('Guest paths are split at line breaks only', () => {
  assert.deepEqual(guestPaths('/etc/nginx\r\n\n C:\\Program Files\\a, b \n/etc/nginx'), ['/etc/nginx', 'C:\\Program Files\\a, b'])
})

test('a backup offers the directory tree or the drives of its guest, and the other file systems', () => {
  const starts = (...systems) => locationsOf(systems.map(([device, mountPoint]) => ({ device, type: 'ntfs', mountPoint })))
    .map(({ root, fileSystem = 'guest' }) => `${fileSystem} ${root}`)
  assert.deepEqual(starts(['/dev/sda1', '/']), ['guest /'])
  assert.deepEqual(starts(['/dev/sda1', '/'], ['/dev/sdb1']), ['guest /', '/dev/sda1 /', '/dev/sdb1 /'])
  assert.deepEqual(starts(['/dev/sda1'], ['/dev/sda2', 'D:'], ['/dev/sda3', 'C:']), ['guest C:/', 'guest D:/', '/dev/sda1 /'])
  assert.deepEqual(starts(['/dev/sda1']), ['/dev/sda1 /'])
})

test('paths with the same last name cannot be restored together', () => {
  assert.equal(repeatedName(['/etc/a/config', '/etc/b', '/srv/config/']), 'config')
  assert.equal(repeatedName(['C:\\Users\\anna', 'D:/anna']), 'anna')
  assert.equal(repeatedName(['/a\\b', '/b']), undefined)
})
