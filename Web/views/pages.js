import { h } from '../parts/element.js'
import { machineRefusal } from '../state/session.js'
import { current } from '../state/store.js'
import { AddImage } from '../wizards/add-image.js'
import { AddNode } from '../wizards/add-node.js'
import { AddRepository } from '../wizards/add-repository.js'
import { AddCephVolume, AddLocalVolume, AddNFSVolume } from '../wizards/add-backend-volume.js'
import { ChangeVolume } from '../wizards/change-volume.js'
import { AddVolume } from '../wizards/add-volume.js'
import { Apply } from '../wizards/apply.js'
import { EncryptionKeys } from '../wizards/backup-key.js'
import { PlanEditor } from '../wizards/backup-plan.js'
import { AutomaticBalancing } from '../wizards/balancing.js'
import { CloneMachine } from '../wizards/clone-machine.js'
import { ConnectSAN } from '../wizards/connect-san.js'
import { ConvertDisks } from '../wizards/convert-disks.js'
import { CreateCluster } from '../wizards/create-cluster.js'
import { CreateMachine } from '../wizards/create-machine.js'
import { DeployTemplate } from '../wizards/deploy-template.js'
import { Drain } from '../wizards/drain.js'
import { EditCloudInit } from '../wizards/edit-cloud-init.js'
import { Fencing } from '../wizards/fencing.js'
import { RuleSetEditor, VMFirewallEditor } from '../wizards/firewall.js'
import { DeviceMappingEditor } from '../wizards/passthrough.js'
import { ImportVMs } from '../wizards/import.js'
import { JoinCluster } from '../wizards/join-cluster.js'
import { Move } from '../wizards/move.js'
import { MoveDisks } from '../wizards/move-disks.js'
import { MoveStopped } from '../wizards/move-stopped.js'
import { NetworkEditor } from '../wizards/network.js'
import { OwnPassword } from '../wizards/own-password.js'
import { Policy } from '../wizards/policy.js'
import { Quorum } from '../wizards/quorum.js'
import { AddReceiver, ChangeReceiver } from '../wizards/receiver.js'
import { RehearsalEditor } from '../wizards/rehearsal.js'
import { Replicate } from '../wizards/replicate.js'
import { Restore } from '../wizards/restore.js'
import { RestoreFiles, RestoreVM } from '../wizards/restore-backup.js'
import { OwnSecondFactor } from '../wizards/second-factor.js'
import { SingleServer } from '../wizards/single-server.js'
import { ShareEditor } from '../wizards/share.js'
import { AddSite, CreateSiteToken, EditSite } from '../wizards/site.js'
import { SiteFailover } from '../wizards/site-failover.js'
import { SiteMove } from '../wizards/site-move.js'
import { UpdateHosts } from '../wizards/update-hosts.js'
import { EditDirectory } from '../wizards/directory.js'
import { AddUser, ChangeUser } from '../wizards/user.js'
import { MakeToken } from '../wizards/user-token.js'
import { Validate } from '../wizards/validate.js'
import { VerifyBackup } from '../wizards/verify-backup.js'
import { AuditLog } from './audit-log.js'
import { Backups } from './backups.js'
import { Balance } from './balance.js'
import { DeletedMachines } from './deleted-machines.js'
import { Events } from './events.js'
import { FencingOrder } from './fencing-order.js'
import { Firewall } from './firewall.js'
import { ImagesPage } from './images.js'
import { Imports } from './imports.js'
import { Machine } from './machine.js'
import { Machines } from './machines.js'
import { Maintenance } from './maintenance.js'
import { Forbidden, Missing, OfAll } from './missing.js'
import { Networks } from './networks.js'
import { NoCluster } from './no-cluster.js'
import { Node } from './node.js'
import { Nodes } from './nodes.js'
import { Overview } from './overview.js'
import { DeviceMappings } from './passthrough.js'
import { Receivers } from './receivers.js'
import { Replication } from './replication.js'
import { Report } from './report.js'
import { Reports } from './reports.js'
import { Repositories } from './repositories.js'
import { ScreenPage } from './screen-page.js'
import { SerialPage } from './serial-page.js'
import { Storage } from './storage.js'
import { TaskHistory } from './task-history.js'
import { Directory } from './directory.js'
import { Users } from './users.js'
import { VolumePage } from './volume.js'
import { WhatIf } from './what-if.js'

/**
 * Places that not everybody may enter: the role that it takes, and what is done there.
 * @type {Record<string, [Role, string]>}
 */
const guarded = {
  'add-image': ['administrator', 'add images'],
  import: ['administrator', 'import VMs'],
  'add-node': ['administrator', 'add nodes'],
  'add-volume': ['administrator', 'create volumes'],
  'add-ceph-volume': ['administrator', 'create volumes'],
  'add-nfs-volume': ['administrator', 'create volumes'],
  'add-local-volume': ['administrator', 'create volumes'],
  'add-share': ['administrator', 'mount shares'],
  'shares/edit': ['administrator', 'edit shares'],
  'storage/ceph': ['administrator', 'edit volumes'],
  'storage/drain': ['administrator', 'drain volumes'],
  'storage/grow': ['administrator', 'grow volumes'],
  'create-cluster': ['administrator', 'create clusters'],
  'single-server': ['administrator', 'set up servers'],
  'join-cluster': ['administrator', 'join clusters'],
  'connect-san': ['administrator', 'connect hosts to a SAN'],
  'nodes/drain': ['administrator', 'drain nodes'],
  'nodes/fencing': ['administrator', 'configure fence devices'],
  'update-hosts': ['administrator', 'update hosts'],
  restore: ['administrator', 'restore a cluster configuration'],
  quorum: ['administrator', 'configure quorum'],
  audit: ['administrator', 'view the audit log'],
  users: ['administrator', 'view users'],
  'users/change': ['administrator', 'edit users'],
  'users/token': ['administrator', 'create API tokens'],
  'add-user': ['administrator', 'add users'],
  directory: ['administrator', 'view the directory settings'],
  'edit-directory': ['administrator', 'edit the directory settings'],
  receivers: ['administrator', 'view notification receivers'],
  'add-receiver': ['administrator', 'add notification receivers'],
  'create-backup-plan': ['administrator', 'create backup plans'],
  'backups/edit': ['administrator', 'edit backup plans'],
  'backup-key': ['administrator', 'view the backup encryption key'],
  'machines/restore': ['administrator', 'restore VMs from backups'],
  'machines/restore-files': ['administrator', 'restore files from backups'],
  'machines/verify': ['administrator', 'verify backups'],
  'add-repository': ['administrator', 'add backup repositories'],
  'create-network': ['administrator', 'create networks'],
  'networks/edit': ['administrator', 'edit networks'],
  'create-rule-set': ['administrator', 'create rule sets'],
  'firewall/edit': ['administrator', 'edit rule sets'],
  'create-device-mapping': ['administrator', 'create device mappings'],
  'devices/edit': ['administrator', 'edit device mappings'],
  balancing: ['administrator', 'configure automatic balancing'],
  'site-token': ['administrator', 'create pairing tokens'],
  'add-site': ['administrator', 'pair sites'],
  sites: ['administrator', 'edit sites'],
  rehearsal: ['administrator', 'schedule rehearsals'],
  replicate: ['administrator', 'configure replication'],
  'site-move': ['administrator', 'move VMs to another site'],
  'site-failover': ['administrator', 'fail over VMs from another site'],
  'test-failover': ['operator', 'test failovers'],
  apply: ['operator', 'apply configuration files'],
  'machines/convert-disks': ['operator', 'convert VM disks'],
  'create-machine': ['operator', 'create VMs'],
  'machines/cloud-init': ['operator', 'edit VMs'],
  'machines/edit-firewall': ['operator', 'edit firewall settings'],
  'machines/clone': ['operator', 'clone VMs'],
  'machines/deploy': ['operator', 'create VMs'],
  'machines/move-disks': ['operator', 'move VM disks'],
  'machines/policy': ['operator', 'edit high availability policies'],
  'machines/screen': ['operator', 'open VM consoles'],
  'machines/serial': ['operator', 'open serial consoles'],
  move: ['operator', 'migrate VMs'],
  'move-stopped': ['operator', 'move VMs'],
  validate: ['operator', 'validate configurations'],
}

/** All that there is for users whose role holds for some machines only; the first page is that of the machines then. */
const forSomeMachines = [
  'machines', 'machines/options', 'machines/screen', 'machines/serial', 'deleted-machines', 'move', 'events', 'password', 'second-factor',
  'tasks', 'apply', 'what-if', 'replication', 'move-stopped', 'machines/cloud-init',
  'machines/hardware', 'machines/usage', 'machines/snapshots', 'machines/migrations', 'machines/firewall',
]

/**
 * The page of an address.
 * @param {string[]} parts
 * @param {URLSearchParams} query
 * @returns {ReactNode}
 */
export function pageAt([place = '', name, part], query) {
  const { session } = current()
  if (session?.lacksSecondFactor) return h(OwnSecondFactor)
  const key = [place, name, part].join('/')
  const spot = part ? `${place}/${part}` : place
  const [needed, what] = guarded[spot] ?? []
  const reason = needed && machineRefusal(session, needed)
  if (session && reason && what) return h(Forbidden, { reason, what, role: session.role })
  if (session?.seesSomeMachines && !forSomeMachines.includes(spot)) return place ? h(OfAll) : h(Machines)
  if (place === 'validate') return h(Validate)
  if (place === 'reports') return name ? h(Report, { key, id: name }) : h(Reports)
  // The last page of the wizard stays when the node has become a member.
  if (session && place === 'create-cluster' && (!session.cluster || query.has('work'))) return h(CreateCluster, { node: session.node })
  if (session && place === 'single-server' && (!session.cluster || query.has('work'))) return h(SingleServer, { node: session.node })
  if (session && place === 'join-cluster') return h(JoinCluster, { node: session.node })
  if (session && place === 'connect-san') return h(ConnectSAN, { node: session.node })
  if (place === 'users') {
    if (part === 'change') return h(ChangeUser, { key, name })
    return part === 'token' ? h(MakeToken, { key, name }) : h(Users)
  }
  if (place === 'audit') return h(AuditLog)
  if (place === 'tasks') return h(TaskHistory)
  if (place === 'add-user') return h(AddUser)
  if (place === 'password') return h(OwnPassword)
  if (place === 'second-factor') return h(OwnSecondFactor)
  if (session && !session.cluster) return h(NoCluster)
  switch (place) {
    case '': case 'create-cluster': case 'single-server': return h(Overview)
    case 'machines':
      if (!name) return h(Machines)
      if (part === 'cloud-init') return h(EditCloudInit, { key, name })
      if (part === 'edit-firewall') return h(VMFirewallEditor, { key, name })
      if (part === 'move-disks') return h(MoveDisks, { key, name })
      if (part === 'convert-disks') return h(ConvertDisks, { key, name })
      if (part === 'clone') return h(CloneMachine, { key, name })
      if (part === 'deploy') return h(DeployTemplate, { key, name })
      if (part === 'restore' || part === 'restore-files' || part === 'verify') {
        const id = query.get('id') ?? undefined
        return h({ restore: RestoreVM, 'restore-files': RestoreFiles, verify: VerifyBackup }[part], { key: `${key}/${id}`, name, id })
      }
      if (part === 'screen') return h(ScreenPage, { key, name })
      if (part === 'serial') return h(SerialPage, { key, name })
      return part === 'policy' ? h(Policy, { key, name }) : h(Machine, { key: name, name, part })
    case 'deleted-machines': return h(DeletedMachines)
    case 'nodes':
      if (!name) return h(Nodes)
      if (part === 'drain') return h(Drain, { key, name })
      return part === 'fencing' ? h(Fencing, { key, name }) : h(Node, { key, name })
    case 'storage':
      if (name && (part === 'grow' || part === 'drain' || part === 'ceph')) return h(ChangeVolume, { key, name, action: part })
      return name ? h(VolumePage, { key: name, name }) : h(Storage)
    case 'networks': return part === 'edit' ? h(NetworkEditor, { key, name }) : h(Networks)
    case 'create-network': return h(NetworkEditor, { key })
    case 'firewall': return part === 'edit' ? h(RuleSetEditor, { key, name }) : h(Firewall, { name })
    case 'create-rule-set': return h(RuleSetEditor, { key })
    case 'devices': return part === 'edit' ? h(DeviceMappingEditor, { key, name }) : h(DeviceMappings, { name })
    case 'create-device-mapping': return h(DeviceMappingEditor, { key })
    case 'events': return h(Events)
    case 'receivers': return name ? h(ChangeReceiver, { key, name }) : h(Receivers)
    case 'directory': return h(Directory)
    case 'edit-directory': return h(EditDirectory)
    case 'add-receiver': return h(AddReceiver)
    case 'fencing': return h(FencingOrder)
    case 'backups': return part === 'edit' ? h(PlanEditor, { key, name }) : h(Backups)
    case 'create-backup-plan': return h(PlanEditor, { key })
    case 'repositories': return h(Repositories)
    case 'add-repository': return h(AddRepository)
    case 'backup-key': return h(EncryptionKeys)
    case 'replication': return h(Replication)
    case 'rehearsal': return h(RehearsalEditor, { key, name })
    case 'replicate': return h(Replicate, { key, scope: name })
    case 'site-token': return h(CreateSiteToken)
    case 'add-site': return h(AddSite)
    case 'sites': return name ? h(EditSite, { key, name }) : h(Replication)
    case 'site-move': return h(SiteMove, { key, name })
    case 'site-failover': return h(SiteFailover, { key, name, isTest: false })
    case 'test-failover': return h(SiteFailover, { key, name, isTest: true })
    case 'balance': return h(Balance)
    case 'balancing': return h(AutomaticBalancing)
    case 'what-if': return h(WhatIf)
    case 'apply': return h(Apply)
    case 'maintenance': return h(Maintenance)
    case 'restore': return h(Restore)
    case 'update-hosts': return h(UpdateHosts)
    case 'move': return h(Move, { query })
    case 'move-stopped': return h(MoveStopped, { names: query.getAll('machines') })
    case 'create-machine': return h(CreateMachine)
    case 'import': return h(ImportVMs)
    case 'imports': return h(Imports)
    case 'images': return h(ImagesPage)
    case 'add-image': return h(AddImage)
    case 'add-node': return h(AddNode)
    case 'add-volume': return h(AddVolume)
    case 'add-ceph-volume': return h(AddCephVolume)
    case 'add-nfs-volume': return h(AddNFSVolume)
    case 'add-local-volume': return h(AddLocalVolume)
    case 'add-share': return h(ShareEditor, { key })
    case 'shares': return part === 'edit' ? h(ShareEditor, { key, name }) : h(Storage)
    case 'quorum': return h(Quorum)
    default: return h(Missing, { what: 'page', name: place })
  }
}
