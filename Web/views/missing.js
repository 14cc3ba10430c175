import { Page } from '../frame/page.js'
import { h } from '../parts/element.js'
import { Icon } from '../parts/sign.js'
import { eventsAbout, pageOf } from '../state/address.js'
import { current } from '../state/store.js'

/**
 * In the place of something that is not there.
 * @param {{ what: string, name: string, isLoading?: boolean }} props
 */
export const Missing = ({ what, name, isLoading }) => h(Page, { title: name, actions: [] },
  isLoading ? h('p.quiet', 'Loading…') : h('div.message',
    h(Icon, { name: 'find' }),
    h('h1', `The ${what} "${name}" was not found`),
    h('p', 'It may have been deleted or renamed, or the URL is incorrect.'),
    h('p.row.after', h('a.button', { href: pageOf() }, 'Overview'), h('a.button', { href: eventsAbout(name) }, 'Related events'),
      what === 'VM' && h('a.button', { href: pageOf('deleted-machines') }, 'Deleted VMs'))))

/** @type {Record<Role, string>} */
const rights = {
  reader: 'You can view everything.',
  operator: 'You can view everything, and create, edit, start, stop and migrate VMs.',
  administrator: 'You have full access.',
}

/**
 * In the place of what only others may do.
 * @param {{ reason: string, what: string, role: Role }} props reason: "Requires the administrator role."
 */
export const Forbidden = ({ reason, what, role }) => h(Page, { title: 'Permission denied', actions: [] },
  h('div.message',
    h(Icon, { name: 'lock' }),
    h('h1', `You do not have permission to ${what}`),
    h('p', `${reason} Your role is ${role}. ${current().session?.seesSomeMachines ? 'It is limited to specific VMs.' : rights[role]}`),
    h('p', 'Contact an administrator, or sign in as a different user.'),
    h('p.row.after', h('a.button', { href: pageOf() }, 'Overview'))))

/** In the place of what is about the cluster, for users who see some machines only. */
export const OfAll = () => h(Page, { title: 'Permission denied', actions: [] },
  h('div.message',
    h(Icon, { name: 'lock' }),
    h('h1', 'This page requires access to all VMs'),
    h('p', 'Your role is limited to specific VMs. An administrator can change this.'),
    h('p.row.after', h('a.button', { href: pageOf() }, 'Your VMs'))))
