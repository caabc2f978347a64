import Glibc
import LogFormat
import LogStore

/// The node of a data directory, as far as the directory shows it. A follower cannot record that it lags, because it does not know.
enum DirectoryOwner {
    /// The running leader, or the only member of its cluster. No other node has newer transactions.
    case leader
    /// A follower, or a stopped node.
    case otherNode
    /// The directory has no lock file, like a backup.
    case nobody

    init(of directory: String) {
        if access("\(directory)/lock", F_OK) != 0 {
            self = .nobody
        } else if LeaderLock(directory: directory).isHeldElsewhere {
            self = .leader
        } else {
            self = (try? StoredLog(directory: directory).recovered())?.state?.membership.members.count == 1 ? .leader : .otherNode
        }
    }
}
