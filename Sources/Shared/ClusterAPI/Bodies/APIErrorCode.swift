/// Why a request has failed, for programs. The manual prints this list, and a test keeps both equal.
///
/// Scripts match the raw values, so a released one never changes. Errors carry their code as text, because a newer node may answer with
/// one that this release does not know.
package enum APIErrorCode: String, CaseIterable, Sendable {
    // MARK: Any request

    /// A parameter is missing, unknown or wrong.
    case badRequest = "bad_request"
    /// The token is missing or wrong.
    case unauthorized
    /// The token allows no changes.
    case readOnlyToken = "read_only_token"
    /// Without a token, the Host header must be a loopback address.
    case foreignHost = "foreign_host"
    /// The request is for another cluster.
    case otherCluster = "other_cluster"
    /// The node has no such path.
    case notFound = "not_found"
    /// The path has no such method.
    case methodNotAllowed = "method_not_allowed"
    /// The body is not sent as JSON.
    case unsupportedMediaType = "unsupported_media_type"
    /// The path exceeds its limit.
    case pathTooLong = "path_too_long"
    /// The headers exceed their limit.
    case headTooLarge = "head_too_large"
    /// The body exceeds its limit.
    case bodyTooLarge = "body_too_large"
    /// Too many slow requests are waiting.
    case tooManyRequests = "too_many_requests"
    /// The node cannot serve replicas.
    case notReady = "not_ready"
    /// The node has failed. Read its log.
    case internalError = "internal"

    // MARK: Any change

    /// The node is starting, or knows no leader. Ask another one.
    case noLeader = "no_leader"
    /// The leader cannot be reached. The change may have been made.
    case leaderUnreachable = "leader_unreachable"
    /// The leader has not answered. The change may have been made.
    case leaderTimeout = "leader_timeout"
    /// No majority has stored the change yet. It may still be made.
    case undecided
    /// The leader needs an upgrade.
    case leaderTooOld = "leader_too_old"
    /// Some members need an upgrade.
    case membersTooOld = "members_too_old"
    /// Another change must end first.
    case changeInProgress = "change_in_progress"
    /// The request names an outdated version or epoch.
    case versionMismatch = "version_mismatch"
    /// The node cannot encrypt the password.
    case secret

    // MARK: Members

    /// No member has this name.
    case unknownMember = "unknown_member"
    /// Another member has this name.
    case nameTaken = "name_taken"
    /// The new node has another name.
    case otherName = "other_name"
    /// The new node belongs to a cluster already.
    case notEmpty = "not_empty"
    /// The new node does not answer.
    case nodeUnreachable = "node_unreachable"
    /// The new node refuses the cluster.
    case nodeRefused = "node_refused"
    /// No more members are possible.
    case tooManyMembers = "too_many_members"
    /// The member cannot be reached.
    case memberUnreachable = "member_unreachable"
    /// The member's log is incomplete.
    case notCaughtUp = "not_caught_up"
    /// Only a voter can lead.
    case notAVoter = "not_a_voter"
    /// The last voter cannot be removed.
    case lastVoter = "last_voter"
    /// No voter would remain.
    case illegalChange = "illegal_change"
    /// No reachable majority would remain.
    case noMajority = "no_majority"
    /// The member has not become the leader.
    case transferFailed = "transfer_failed"

    // MARK: The log and its readers

    /// The entry is not committed here.
    case noEntry = "no_entry"
    /// The entry is purged.
    case purged
    /// The log cannot be read.
    case unreadable
    /// The transaction is not in the log.
    case gtidUnknown = "gtid_unknown"
    /// The transaction is purged, or older than the log.
    case gtidPurged = "gtid_purged"
    /// The search needs more time. Repeat the request.
    case stillSearching = "still_searching"
    /// The leader does not know yet what readers need.
    case needsUnknown = "needs_unknown"
    /// No more consumers are possible.
    case tooManyConsumers = "too_many_consumers"
    /// No user has this name.
    case unknownUser = "unknown_user"
    /// The user exists with another password.
    case userExists = "user_exists"
    /// The name is that of the user which the cluster makes for its registered servers.
    case reservedUser = "reserved_user"
    /// The only user cannot be removed.
    case lastUser = "last_user"
    /// No more users are possible.
    case tooManyUsers = "too_many_users"

    // MARK: The upstream

    /// No upstream is set.
    case noUpstream = "no_upstream"
    /// This is not possible while servers are registered.
    case serversRegistered = "servers_registered"
    /// The log has no events yet.
    case logEmpty = "log_empty"
    /// A large transaction is being received.
    case inTransaction = "in_transaction"
    /// The upstream has not written the transactions to skip.
    case notWritten = "not_written"
    /// No upstream confirms that the transactions to skip are purged.
    case notPurged = "not_purged"
    /// The server has not caught up in time.
    case serverBehind = "server_behind"
    /// The server has lost its own transactions.
    case lostTransactions = "lost_transactions"
    /// The server has purged transactions that the log lacks.
    case purgedTransactions = "purged_transactions"
    /// The server's transactions differ from the log's.
    case otherHistory = "other_history"

    // MARK: MySQL servers

    /// No server is registered.
    case noServers = "no_servers"
    /// No server has this name.
    case unknownServer = "unknown_server"
    /// The name or the server is registered already.
    case serverExists = "server_exists"
    /// No more servers are possible.
    case tooManyServers = "too_many_servers"
    /// The first server must be the upstream.
    case notUpstream = "not_upstream"
    /// MariaDB cannot be registered.
    case mariaDB = "mariadb"
    /// The release of MySQL is too old.
    case serverVersion = "server_version"
    /// The server's settings are unsuitable.
    case serverSettings = "server_settings"
    /// The server does not answer.
    case serverUnreachable = "server_unreachable"
    /// The password is wrong, or a privilege is missing.
    case accessDenied = "access_denied"
    /// The server refuses a login or a statement.
    case serverRefuses = "server_refuses"
    /// The server accepts writes.
    case serverWritable = "server_writable"
    /// The server does not replicate from the cluster.
    case otherSource = "other_source"
    /// The server has another replication channel.
    case otherChannel = "other_channel"
    /// The server does not replicate.
    case notReplicating = "not_replicating"
    /// The server has transactions that the cluster lacks.
    case ownTransactions = "own_transactions"
    /// The server lacks transactions that are needed.
    case lacksTransactions = "lacks_transactions"
    /// The server's own transactions may change data.
    case changesData = "changes_data"
    /// The server's own transactions cannot be undone.
    case notUndoable = "not_undoable"
    /// Nothing may be cut from the server's binary log.
    case notTrimmed = "not_trimmed"
    /// This is not possible with the primary.
    case isPrimary = "is_primary"
    /// No server is the primary.
    case noPrimary = "no_primary"
    /// No suitable server can become the primary.
    case noCandidate = "no_candidate"
    /// The server was not promoted by hand.
    case notPromoted = "not_promoted"
    /// Another maintenance is in effect.
    case maintenanceExists = "maintenance_exists"
    /// A bypass could let two servers report commits, or lose some.
    case bypassRefused = "bypass_refused"
    /// Commits do not wait for the cluster, so the change needs force.
    case bypassRunning = "bypass_running"
    /// The leader is still changing the server. Repeat the request.
    case handoverWorking = "handover_working"

    // MARK: The archive

    /// The cluster has no archive.
    case archiveOff = "archive_off"
    /// The leader is still waiting for the store. Repeat the request.
    case archiveWorking = "archive_working"
    /// The settings have changed in the meantime.
    case archiveChanged = "archive_changed"
    /// The store cannot be used.
    case archiveUnusable = "archive_unusable"
    /// The archive cannot be searched.
    case archiveUnreadable = "archive_unreadable"
    /// The store has another cluster's archive.
    case archiveOfOtherCluster = "archive_of_other_cluster"
    /// The archive lacks a part of the log.
    case archiveIncomplete = "archive_incomplete"
    /// The archive is paused.
    case archiveIsPaused = "archive_is_paused"
    /// The archive is not paused.
    case archiveNotPaused = "archive_not_paused"
    /// No hole begins with this entry.
    case archiveNoHole = "archive_no_hole"

    // MARK: Only from kingbus-ctl

    /// Another server has become the primary.
    case otherPrimary = "other_primary"
    /// The server to overwrite is still in use.
    case inUse = "in_use"
    /// No server can give a copy.
    case noDonor = "no_donor"
    /// A copy has failed, and the server has its data.
    case notCopied = "not_copied"
    /// A copy would leave out tables of other engines.
    case notInnodb = "not_innodb"
}
