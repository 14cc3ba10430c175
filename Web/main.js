import { remedyActions } from './actions/remedies.js'
import { VMDialog } from './dialogs/vm-dialog.js'
import { Console } from './frame/console.js'
import { applyTheme } from './frame/settings.js'
import { h } from './parts/element.js'
import { RemedyContext } from './parts/message.js'
import { keepConnected } from './state/connection.js'
import { resumeSession } from './state/session.js'

applyTheme()
ReactDOM.createRoot(document.getElementById('console')).render(h(RemedyContext.Provider, { value: remedyActions }, h(Console), h(VMDialog)))
resumeSession()
keepConnected()
