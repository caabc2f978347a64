import ArgumentParser
import ClusterAPI
import Common
import Job
import Synchronization

/// Options of commands that interrupt or remove something.
struct Confirmation: ParsableArguments {
    /// The name of the cluster that this process speaks to, for its questions; nil if it has none.
    static let cluster = Mutex<String?>(nil)

    @Flag(help: "Print what the command would do, without changing anything.")
    var dryRun = false

    @Flag(help: "Do not ask for confirmation. Required if there is no terminal.")
    var yes = false
}

/// `--yes` for a command that removes something without asking, so that scripts can give it to all such commands.
struct NoConfirmation: ParsableArguments {
    @Flag(help: "Has no effect: this command does not ask for confirmation.")
    var yes = false
}

extension ConnectionOptions {
    /// The dialogue of a command without `--dry-run` and `--yes`.
    var dialogue: Dialogue {
        var dialogue = Dialogue(tool: "kingbus-ctl", logLevel: logLevel)
        dialogue.subject = Confirmation.cluster.withLock { $0 }
        if output == .json { dialogue.encodeJSON = { value throws(ToolError) in try JSON.encode(value) } }
        return dialogue
    }

    /// The dialogue of a command that changes something.
    func dialogue(with confirmation: Confirmation) -> Dialogue {
        var dialogue = self.dialogue
        (dialogue.isDryRun, dialogue.isConfirmed) = (confirmation.dryRun, confirmation.yes)
        return dialogue
    }
}
