/// The limit of the password with which a MySQL replica logs in at its source.
package enum ReplicaPassword {
    /// `CHANGE REPLICATION SOURCE` refuses a longer one with error 3056.
    package static let maxBytes = 32

    /// Why no MySQL replica can use a password of this length; nil if it can. Other clients have no such limit.
    package static func objection(toByteCount count: Int) -> String? {
        count > maxBytes ? "the password has more than \(maxBytes) bytes, so a MySQL replica cannot log in with it" : nil
    }
}
