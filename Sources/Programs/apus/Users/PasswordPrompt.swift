import ClusterModel
import Foundation

/// Asks for a new password, twice, without showing it.
enum PasswordPrompt {
    static func ask() throws -> Secret {
        guard isatty(STDIN_FILENO) == 1 else { return try PasswordFile.read("-") }
        let first = try line("New password: ")
        guard try line("Confirm password: ") == first else {
            throw CommandFailure(message: "The passwords do not match. Nothing was changed.")
        }
        return Secret(first)
    }

    private static func line(_ prompt: String) throws -> String {
        var usual = termios()
        guard tcgetattr(STDIN_FILENO, &usual) == 0 else {
            throw CommandFailure(message: "Cannot turn off terminal echo to hide the password.")
        }
        var silent = usual
        silent.c_lflag &= ~tcflag_t(ECHO)
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent)
        defer {
            tcsetattr(STDIN_FILENO, TCSAFLUSH, &usual)
            Console.write("\n", to: STDERR_FILENO)
        }
        Console.write(prompt, to: STDERR_FILENO)
        guard let text = readLine(), !text.isEmpty else { throw CommandFailure(message: "No password was entered. Nothing was changed.") }
        return text
    }
}
