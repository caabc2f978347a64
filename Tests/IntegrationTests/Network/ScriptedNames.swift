import Foundation
import TestSupport

/// Simulates a name service: a process with this environment gets the answers that the test sets, and asks no name server.
final class ScriptedNames: Sendable {
    struct Entry {
        var addresses: [String]
        /// How long each lookup takes; nil if it does not end while the entry is so.
        var milliseconds: Int? = 0
    }

    /// Whether this machine has the address `::1`.
    static let hasIPv6 =
        (try? String(contentsOfFile: "/proc/net/if_inet6", encoding: .utf8))?.contains(String(repeating: "0", count: 31) + "1 ") == true

    private static let source = #"""
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <netdb.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <unistd.h>

        static int find(const char *name, char *addresses, int *milliseconds) {
            char key[256];
            int found = 0;
            FILE *file = fopen(NAMES, "re");
            while (!found && fscanf(file, "%255s %255s %d", key, addresses, milliseconds) == 3) found = !strcmp(key, name);
            fclose(file);
            return found;
        }

        int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **result) {
            int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **) = dlsym(RTLD_NEXT, "getaddrinfo");
            struct addrinfo numeric = {0};
            if (hints) numeric = *hints;
            numeric.ai_flags = AI_NUMERICHOST;
            char addresses[256], *rest;
            int milliseconds;
            if (!name || !find(name, addresses, &milliseconds)) return real(name, service, &numeric, result);
            if (milliseconds < 0) {
                FILE *log = fopen(HANGING, "ae");
                fprintf(log, "%d %s\n", getpid(), name);
                fclose(log);
            }
            while (milliseconds < 0 && find(name, addresses, &milliseconds)) usleep(50000);
            usleep(milliseconds * 1000);
            for (char *address = strtok_r(addresses, ",", &rest); address; address = strtok_r(NULL, ",", &rest)) {
                int code = real(address, service, &numeric, result);
                if (code) return code;
                while (*result) result = &(*result)->ai_next;
            }
            return 0;
        }

        """#

    private let folder: TemporaryFolder

    /// Uses the C compiler that comes with Swift.
    init(_ entries: [String: Entry]) async throws {
        folder = try TemporaryFolder("names")
        try set(entries)
        let files = ["-DNAMES=\"\(folder.path("names"))\"", "-DHANGING=\"\(try folder.write("", to: "hanging"))\""]
        let source = try folder.write(Self.source, to: "names.c")
        try await Command.succeed("/usr/bin/env", ["clang", "-shared", "-fPIC", "-o", folder.path("names.so"), source, "-ldl"] + files)
    }

    var environment: [String: String?] { ["LD_PRELOAD": folder.path("names.so")] }

    func set(_ entries: [String: Entry]) throws {
        let lines = entries.map { "\($0) \($1.addresses.joined(separator: ",")) \($1.milliseconds ?? -1)\n" }
        try lines.joined().write(toFile: folder.path("names"), atomically: true, encoding: .utf8)
    }

    /// How many lookups of a name by a process have met an entry without an answer.
    func hangingLookups(of name: String, by pid: Int32?) throws -> Int {
        try String(contentsOfFile: folder.path("hanging"), encoding: .utf8).split(separator: "\n").count { $0 == "\(pid ?? 0) \(name)" }
    }
}
