import Common
import Glibc
import Testing

@testable import Terminal

@Suite struct OpenFilesTests {
    @Test func `the limit of open files is raised to what the system allows`() {
        let allowed = OpenFiles.raiseLimit()
        var limit = rlimit()
        #expect(getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0)
        #expect((UInt64(limit.rlim_cur), limit.rlim_cur) == (allowed, limit.rlim_max))
    }
}
