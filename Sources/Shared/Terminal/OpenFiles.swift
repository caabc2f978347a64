import Glibc

/// How many files this process may open: a node and a proxy have one for each connection.
package enum OpenFiles {
    /// Raises the limit to the highest that the system allows for this process, and returns it.
    ///
    /// The usual soft limit of 1024 is for programs that use select(). It is too low for a node with a thousand replicas.
    @discardableResult
    package static func raiseLimit() -> UInt64 {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { return 0 }
        guard limit.rlim_cur < limit.rlim_max else { return UInt64(limit.rlim_cur) }
        let before = limit.rlim_cur
        limit.rlim_cur = limit.rlim_max
        return UInt64(setrlimit(resource, &limit) == 0 ? limit.rlim_max : before)
    }
}
