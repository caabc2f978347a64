import Foundation
import TestSupport

/// Simulates a disk that hangs: in a process with this environment, fdatasync and fsync do not return while a certain file exists.
final class StalledDisk: Sendable {
    private static let source = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <stdlib.h>
        #include <unistd.h>

        static int wait_and_call(const char *name, int file) {
            const char *path = getenv("KINGBUS_TEST_STALL");
            while (path && access(path, F_OK) == 0) usleep(5000);
            int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, name);
            return real(file);
        }

        int fdatasync(int file) { return wait_and_call("fdatasync", file); }
        int fsync(int file) { return wait_and_call("fsync", file); }

        """

    private let folder: TemporaryFolder
    private let library: String

    /// Uses the C compiler that comes with Swift.
    init() async throws {
        folder = try TemporaryFolder("stall")
        library = folder.path("stall.so")
        let source = try folder.write(Self.source, to: "stall.c")
        try await Command.succeed("/usr/bin/env", ["clang", "-shared", "-fPIC", "-O1", "-o", library, source, "-ldl"])
    }

    /// The environment variables for the process of this name.
    func environment(of name: String) -> [String: String?] {
        ["LD_PRELOAD": library, "KINGBUS_TEST_STALL": folder.path(name)]
    }

    func begin(_ name: String) throws { _ = try folder.write("", to: name) }

    func end(_ name: String) throws { try FileManager.default.removeItem(atPath: folder.path(name)) }
}
