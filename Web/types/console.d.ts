// What the console itself keeps and passes around.

/** The cluster as the browser knows it: one copy, from which all pages draw what is in it. */
interface Cluster {
  status?: ClusterStatusReport
  nodes: Map<string, NodeStatus>
  machines: Map<string, VMStatus>
  disks: Map<string, SharedDiskStatus>
  tasks: Map<string, ClusterTask>
  load: Map<string, NodeLoad>
  events: ClusterEvent[]  // the newest first
}

interface Connection {
  isLive: boolean
  heardAt: number  // when the node said something last; kept up only while it is silent
  retryAt?: number
  doors: Door[]
  answering: string[]  // nodes whose console answered since this one went silent
}

/** Something asked for that no node has taken up yet, or that was refused. */
interface Order {
  id: number
  title: string
  taskID?: string  // the task that the node created for this request
  problem?: string
  again?: string | ((problem: string) => void)  // the page where it can be corrected, or a function that reopens its dialog
  fraction?: number  // how far it is, where the page itself does it
  step?: string
  cancel?: () => void
}

interface State {
  session?: Session | null  // undefined until it is known, null when nobody has signed in yet
  hasSessionEnded?: boolean
  whySessionEnded?: string
  cluster: Cluster
  connection: Connection
  orders: Order[]
  question?: Question & { answer: (text: string | undefined) => void }
  vmEdit?: VMEdit
}

type Tone = 'good' | 'warning' | 'bad' | 'unknown' | 'moving' | 'quiet'

/** How something is, for eyes and ears: a sign, its colour, a word. */
interface Condition { sign: string, tone: Tone, word: string, ageSeconds?: number }  // ageSeconds: the time since the last report, if it is overdue

/** Something that can be done with what is shown. */
interface Action {
  label: string
  key?: string  // a letter that does it
  to?: string  // the address of the page that does it
  run?: () => void
  reason?: string  // why it cannot be done now
  isDangerous?: boolean
}

/** Related actions. A folded group shows its actions after a click on its title. */
type ActionGroup = Action[] & { title?: string, isFolded?: boolean }

/** The dialogs that change a VM. */
type EditorName = 'memory' | 'processors' | 'disk' | 'drive' | 'adapter' | 'pciDevice' | 'usbDevice' | 'firmware' | 'boot' | 'display' | 'chipset'
  | 'name' | 'notes' | 'guest' | 'recovery' | 'backup' | 'qemuUpdates' | 'other'

/** An open dialog of a VM. */
interface VMEdit {
  editor: EditorName
  index: number  // the position of the device in its list; the length of the list for a new device
  basis: VMDefinition  // the definition when the dialog was opened
  draft?: VMDefinition  // the input of a reopened dialog
  problem?: string  // the error of a reopened dialog
}

interface EditorProps {
  draft: VMDefinition  // the definition with the input so far
  basis: VMDefinition
  vm: VMStatus
  index: number
  table?: VMSettingTable
  set: (part: Partial<VMDefinition>) => void
}

/** The content of a dialog that changes one device or one group of options. */
interface Editor {
  title(props: Pick<EditorProps, 'basis' | 'index'>): string
  button?: string  // the label of the Save button
  Fields: Component<EditorProps>
  start?(props: Pick<EditorProps, 'basis' | 'vm' | 'index'>): VMDefinition  // the first draft, if it has a new device
  isValid?(props: Omit<EditorProps, 'set'>): boolean
  timing?(props: Omit<EditorProps, 'set'>): string  // when the change applies to a running VM
}

/** The actions that messages and warnings offer. */
interface RemedyActions {
  onPage(address: string, cluster: Cluster, session: Session | null | undefined): Action[][]  // those of a VM, a node or the cluster
  acknowledge(warningID: string, message: string): void
}

/** What a dialog asks before something is done. */
interface Question {
  title: string
  text: string
  warnings?: string[]  // the protection that the change would end
  yes: string
  isDangerous?: boolean
  field?: { label: string, first?: string, mustBe?: string, isSecret?: boolean }
  extraField?: string  // the label of an optional second field
  choice?: { label: string, first?: boolean }  // a check box
  /** Sends the request. The dialog stays open until the node accepts it, and shows the error if the node rejects it. */
  submit?: (input: DialogInput, callbacks: import('../state/orders.js').Hearing) => Promise<unknown>
  draft?: DialogInput  // the input of a reopened dialog
  problem?: string  // the error of a reopened dialog
}

/** What the user entered in a dialog. */
interface DialogInput { text: string, extra: string, isChecked: boolean }

/** What a node answered so far to a question of a view. */
interface Answer<T> { answer?: T, problem?: string }

/** The latest value of something that a view follows. */
interface Followed<T> { value?: T, problem?: string }

// What only the console asks for.

interface Session {
  user: string
  role: Role
  cluster?: string  // absent while the node belongs to none
  node: string
  token: string  // goes with every call that changes something
  expires: string
  seesSomeMachines?: boolean  // the role holds for machines with some tags alone
  hasSecondFactor?: boolean
  lacksSecondFactor?: boolean  // nothing else is possible before it is set up
}
type Role = 'administrator' | 'operator' | 'reader'

/** The console of a node. */
interface Door { node: string, url: string, pass?: string }  // pass: with which the session goes on there, once

/** One line of `GET /v1/changes`: everything at first, then only what changed. */
interface Changes {
  cluster?: ClusterStatusReport
  nodes?: NodeStatus[]
  machines?: VMStatus[]
  disks?: SharedDiskStatus[]
  tasks?: ClusterTask[]
  events?: ClusterEvent[]
  load?: NodeLoad[]
  gone?: { machines?: string[], tasks?: string[], disks?: string[] }
}

// The report of a validation.

interface ValidationRun {
  id: string
  began: number
  milliseconds: number
  apusVersion: string
  nodes: { name: string, address: string, summary: string, problem?: string }[]
  options: { requestedBy: string, skipped: string[] }
  results: TestResult[]
}
interface TestResult {
  id: string
  title: string
  proves: string
  verdict: Verdict
  findings: ValidationFinding[]
  tables: FactTable[]
  milliseconds: number
}
interface ValidationFinding {
  verdict: Verdict
  subject: { node?: string, peer?: string, disk?: string, network?: string, item?: string }
  reason: string
  cure?: string
}
interface FactTable {
  caption: string
  node?: string
  columns: { title: string, isNumber: boolean }[]
  rows: string[][]
}
