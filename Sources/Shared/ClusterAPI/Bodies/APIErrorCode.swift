/// Why a request has failed, for programs. The manual prints this list, and a test keeps both equal.
///
/// Scripts match the raw values, so a released one never changes. Errors carry their code as text, because a newer node may answer with
/// one that this release does not know.
package enum APIErrorCode: String, CaseIterable, Sendable {
    // MARK: Any request

    /// A parameter is missing, unknown or invalid.
    case badRequest = "bad_request"
    /// The token is missing or invalid.
    case unauthorized
    /// The token is read-only.
    case readOnlyToken = "read_only_token"
    /// Without a token, the Host header must be a loopback address.
    case foreignHost = "foreign_host"
    /// Without a token, the client must run as the node's account or as root.
    case foreignAccount = "foreign_account"
    /// The request is for another cluster.
    case otherCluster = "other_cluster"
    /// The node has no such path.
    case notFound = "not_found"
    /// The path does not support this method.
    case methodNotAllowed = "method_not_allowed"
    /// The body is not sent as JSON.
    case unsupportedMediaType = "unsupported_media_type"
    /// The path exceeds its limit.
    case pathTooLong = "path_too_long"
    /// The headers exceed their limit.
    case headTooLarge = "head_too_large"
    /// The body exceeds its limit.
    case bodyTooLarge = "body_too_large"
    /// Too many slow requests are pending.
    case tooManyRequests = "too_many_requests"
    /// The node cannot serve replicas.
    case notReady = "not_ready"
    /// An internal error occurred. Check the node's error log.
    case internalError = "internal"

    // MARK: Any change

    /// The node is starting, or has no known leader. Try another node.
    case noLeader = "no_leader"
    /// The leader is unreachable. The change may have been applied.
    case leaderUnreachable = "leader_unreachable"
    /// The request to the leader timed out. The change may have been applied.
    case leaderTimeout = "leader_timeout"
    /// A quorum has not stored the change yet. It may still be applied.
    case undecided
    /// The leader needs an upgrade.
    case leaderTooOld = "leader_too_old"
    /// Some members need an upgrade.
    case membersTooOld = "members_too_old"
    /// Another change is in progress.
    case changeInProgress = "change_in_progress"
    /// The request specifies an outdated version or epoch.
    case versionMismatch = "version_mismatch"
    /// The node cannot encrypt the password.
    case secret

    // MARK: Members

    /// No member has this name.
    case unknownMember = "unknown_member"
    /// A member with this name already exists.
    case nameTaken = "name_taken"
    /// The new node was started with a different name.
    case otherName = "other_name"
    /// The new node already belongs to a cluster.
    case notEmpty = "not_empty"
    /// The new node is unreachable.
    case nodeUnreachable = "node_unreachable"
    /// The new node refuses to join the cluster.
    case nodeRefused = "node_refused"
    /// The maximum number of members is reached.
    case tooManyMembers = "too_many_members"
    /// The member is unreachable.
    case memberUnreachable = "member_unreachable"
    /// The member has not caught up with the leader.
    case notCaughtUp = "not_caught_up"
    /// Only a voter can become the leader.
    case notAVoter = "not_a_voter"
    /// The last voter cannot be removed.
    case lastVoter = "last_voter"
    /// No voter would remain.
    case illegalChange = "illegal_change"
    /// The cluster would lose its quorum.
    case noMajority = "no_majority"
    /// The leader transfer failed.
    case transferFailed = "transfer_failed"

    // MARK: The log and its readers

    /// The entry is not committed on this node.
    case noEntry = "no_entry"
    /// The entry has been purged.
    case purged
    /// The cluster log cannot be read.
    case unreadable
    /// The transaction is not in the cluster log.
    case gtidUnknown = "gtid_unknown"
    /// The transaction has been purged, or predates the cluster log.
    case gtidPurged = "gtid_purged"
    /// The search is still running. Repeat the request.
    case stillSearching = "still_searching"
    /// The leader does not know yet which segments the binlog clients need.
    case needsUnknown = "needs_unknown"
    /// The maximum number of consumers is reached.
    case tooManyConsumers = "too_many_consumers"
    /// No user has this name.
    case unknownUser = "unknown_user"
    /// The user already exists with a different password.
    case userExists = "user_exists"
    /// The name is reserved for the user that Kingbus creates for its registered servers.
    case reservedUser = "reserved_user"
    /// The last user cannot be removed.
    case lastUser = "last_user"
    /// The maximum number of users is reached.
    case tooManyUsers = "too_many_users"

    // MARK: The upstream

    /// No upstream is configured.
    case noUpstream = "no_upstream"
    /// The operation is not allowed while servers are registered.
    case serversRegistered = "servers_registered"
    /// The cluster log has no events yet.
    case logEmpty = "log_empty"
    /// A large transaction is being received.
    case inTransaction = "in_transaction"
    /// The upstream has not written the transactions to skip.
    case notWritten = "not_written"
    /// No upstream confirms that the transactions to skip are purged.
    case notPurged = "not_purged"
    /// The server has not caught up in time.
    case serverBehind = "server_behind"
    /// The server has lost transactions that it committed itself.
    case lostTransactions = "lost_transactions"
    /// The server has purged transactions that are missing from the cluster log.
    case purgedTransactions = "purged_transactions"
    /// The server's transactions differ from those in the cluster log.
    case otherHistory = "other_history"

    // MARK: MySQL servers

    /// No server is registered.
    case noServers = "no_servers"
    /// No server has this name.
    case unknownServer = "unknown_server"
    /// The name or the server is already registered.
    case serverExists = "server_exists"
    /// The maximum number of servers is reached.
    case tooManyServers = "too_many_servers"
    /// The first server must be the upstream.
    case notUpstream = "not_upstream"
    /// MariaDB cannot be registered.
    case mariaDB = "mariadb"
    /// The MySQL version is too old.
    case serverVersion = "server_version"
    /// The server's settings are unsuitable.
    case serverSettings = "server_settings"
    /// The server is unreachable.
    case serverUnreachable = "server_unreachable"
    /// The password is wrong, or a privilege is missing.
    case accessDenied = "access_denied"
    /// The server rejected a login or a statement.
    case serverRefuses = "server_refuses"
    /// The server's certificate has another issuer than before, or the server no longer offers TLS. It has got no password.
    case unknownIssuer = "unknown_issuer"
    /// The server is writable.
    case serverWritable = "server_writable"
    /// The server does not replicate from the cluster.
    case otherSource = "other_source"
    /// The server has another replication channel.
    case otherChannel = "other_channel"
    /// The server is not replicating.
    case notReplicating = "not_replicating"
    /// The server has errant transactions.
    case ownTransactions = "own_transactions"
    /// Required transactions are missing from the server, or were purged.
    case lacksTransactions = "lacks_transactions"
    /// The server's errant transactions may change data.
    case changesData = "changes_data"
    /// The server's errant transactions cannot be rolled back.
    case notUndoable = "not_undoable"
    /// The server's binlog must not be trimmed.
    case notTrimmed = "not_trimmed"
    /// The operation is not allowed on the primary.
    case isPrimary = "is_primary"
    /// There is no primary.
    case noPrimary = "no_primary"
    /// No server is eligible for promotion.
    case noCandidate = "no_candidate"
    /// The server was not promoted manually.
    case notPromoted = "not_promoted"
    /// Another maintenance is already in effect.
    case maintenanceExists = "maintenance_exists"
    /// A bypass could let two servers confirm commits, or lose commits.
    case bypassRefused = "bypass_refused"
    /// A bypass is active (commits do not wait for the cluster), so the change requires force.
    case bypassRunning = "bypass_running"
    /// The leader is still reconfiguring the server. Repeat the request.
    case handoverWorking = "handover_working"
    /// The region that is to be given up shows a sign of life, so the request requires force.
    case regionRuns = "region_runs"

    // MARK: The archive

    /// The cluster has no archive.
    case archiveOff = "archive_off"
    /// The leader is still waiting for the archive store. Repeat the request.
    case archiveWorking = "archive_working"
    /// The archive settings were changed concurrently.
    case archiveChanged = "archive_changed"
    /// The archive store cannot be used.
    case archiveUnusable = "archive_unusable"
    /// The archive cannot be searched.
    case archiveUnreadable = "archive_unreadable"
    /// The store contains another cluster's archive.
    case archiveOfOtherCluster = "archive_of_other_cluster"
    /// Part of the cluster log is missing from the archive.
    case archiveIncomplete = "archive_incomplete"
    /// The archive is paused.
    case archiveIsPaused = "archive_is_paused"
    /// The archive is not paused.
    case archiveNotPaused = "archive_not_paused"
    /// No gap in the archive starts at this entry.
    case archiveNoHole = "archive_no_hole"

    // MARK: Only from kingbus-ctl

    /// A different server than the requested one became the primary.
    case otherPrimary = "other_primary"
    /// The server to overwrite is still in use.
    case inUse = "in_use"
    /// No server can be the clone donor.
    case noDonor = "no_donor"
    /// The clone failed, and the server still has its previous data.
    case notCopied = "not_copied"
    /// A clone would omit tables that do not use InnoDB.
    case notInnodb = "not_innodb"
}
