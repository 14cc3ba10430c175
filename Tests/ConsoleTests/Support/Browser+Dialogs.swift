import BrowserTesting

extension Browser {
    /// Saves the open dialog of a VM, and waits until it has closed.
    func save() async throws {
        try await click(.button, "Save")
        try await wait(until: "the dialog has closed", "!document.querySelector('dialog.editor')")
    }
}
