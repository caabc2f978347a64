import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Packages", .serialized) struct Packages {
        @Test("with old-libraries.c, a program takes three functions from no library, and they work")
        func oldLibraries() async throws {
            let folder = try TemporaryFolder("libraries")
            _ = try folder.write(
                """
                #include <cmath>
                #include <condition_variable>
                #include <cstdio>
                #include <thread>
                int main(int count, char **) {
                    std::mutex mutex; std::condition_variable changed; bool isDone = false;
                    std::unique_lock<std::mutex> lock(mutex);
                    std::thread other([&] { std::lock_guard<std::mutex> held(mutex); isDone = true; changed.notify_one(); });
                    while (!isDone) changed.wait(lock);
                    other.join();
                    std::printf("%g %g\\n", std::hypot(3e200 * count, 4e200), std::hypot(5.f * count, 12.f));
                }
                """, to: "main.cpp")
            let script = """
                clang -O2 -fPIC -fno-builtin -c "$1/packaging/old-libraries.c" -o old.o && clang++ main.cpp old.o -o main && ./main
                objdump --dynamic-syms main | grep -oE 'hypot|condition_variable4wait|cabsf?$' | sort
                """
            #expect(try await run(script, in: folder) == ["5e+200 13", "cabs", "cabsf"])
        }

        @Test("a crash prints addresses that resolve with the symbols, and the process dies from its signal")
        func crash() async throws {
            let folder = try TemporaryFolder("crash")
            let ports = ["admin", "peer", "mysql"].map { "--\($0)-listen 127.0.0.1:\(FreePort.next())" }.joined(separator: " ")
            let script = """
                ulimit -c 0; objcopy --only-keep-debug "$2/kingbus-node" symbols; : >log
                SWIFT_BACKTRACE=enable=no "$2/kingbus-node" --name n1 --data-dir data \(ports) 2>>log &
                until grep -q 'ready for connections' log; do kill -0 $!; sleep 0.1; done
                kill -ILL $!; wait $! || echo $?
                grep -c '^kingbus-node .* has crashed' log
                grep -oP 'kingbus-node\\(\\+\\K0x\\w+' log | addr2line --functions --exe symbols | sed -n 1p
                """
            #expect(try await run(script, in: folder) == ["132", "1", "report_crash"])
        }

        @Test("the tarball installs, upgrades and removes Kingbus, and keeps the log and edited options", .needsOwnRoot)
        func tarball() async throws {
            let steps = """
                put() { tar -xf /packages/kingbus-$1-linux-*.tar.xz -C /packages && /packages/kingbus-$1-linux-*/install; }
                remove() { /packages/kingbus-3.0.0-linux-*/install --remove; }
                tar -xf /packages/kingbus-1.0.0-linux-*.tar.xz -C /packages
                echo lost >>"$(echo /packages/kingbus-1.0.0-linux-*/usr/bin/flashback)"
                /packages/kingbus-1.0.0-linux-*/install >/dev/null 2>&1 || echo "refused with $?"
                """
            #expect(try await lifeCycle(of: "tar", steps) == ["refused with 65"] + Self.wholeLife)
        }

        @Test("so does the RPM", .needsOwnRoot)
        func rpm() async throws {
            // The database of RPM does not know the libraries of this machine.
            let steps = """
                put() { rpm --upgrade --nodeps /packages/kingbus-$1-1.*.rpm; }
                remove() { rpm --erase kingbus; }
                mkdir /usr/share/kingbus; touch /usr/share/kingbus/SHA256SUMS
                put 1.0.0 2>&1 | grep -o 'a tarball is installed'
                rm -r /usr/share/kingbus
                """
            #expect(try await lifeCycle(of: "rpm", steps) == ["a tarball is installed"] + Self.wholeLife)
        }

        private static let wholeLife = [
            "1.0.0 kingbus 700", "# 2.0.0", "no file of 1.0.0", "3.0.0", "name: mine", "a transaction", "name: mine", "nothing is left",
            "start kingbus.service", "restart kingbus.service", "restart kingbus@shop.service", "restart kingbus.service",
            "restart kingbus@shop.service", "stop kingbus@shop.service", "stop kingbus-proxy@shop.service",
        ]

        /// Builds three releases, and runs them in an overlay of this machine's root. `steps` defines `put VERSION` and `remove`.
        ///
        /// The programs are small ones that pass their arguments on, because packing the real ones takes minutes. In the place of systemd, a script
        /// lists a node and a proxy, and notes what is started and stopped.
        private func lifeCycle(of format: String, _ steps: String) async throws -> [String] {
            let folder = try TemporaryFolder("packages")
            _ = try folder.write(
                """
                #include <stdio.h>
                #include <string.h>
                #include <unistd.h>
                int main(int count, char **words) { return strcmp(words[1], "--version") ? execv(PROGRAM, words) : puts(VERSION) < 0; }
                """, to: "program.c")
            _ = try folder.write(
                """
                \(steps)
                mkdir -p /run/systemd/system; rm -f /usr/bin/systemctl; cat >/usr/bin/systemctl <<'END'; chmod +x /usr/bin/systemctl
                #!/bin/sh
                case $* in list-units*'kingbus@*'*) echo 'kingbus@shop.service loaded active running Kingbus' ;; esac
                case $* in list-units*'kingbus-proxy@*'*) echo 'kingbus-proxy@shop.service loaded active running Kingbus' ;; esac
                case $1 in start | restart | stop) echo "$*" >>/calls ;; esac
                END
                getent group kingbus >/dev/null || groupadd --system kingbus
                put 1.0.0 >/dev/null
                ls /usr/share/man/man1/flashback.1.gz /usr/share/zsh/site-functions/_flashback /usr/lib/systemd/system/kingbus@.service >/dev/null
                echo "$(kingbus-node --version) $(stat --format '%U %a' /var/lib/kingbus)"
                echo 'a transaction' >/var/lib/kingbus/identity
                put 2.0.0
                tail -n 1 /etc/kingbus/kingbus.yaml
                [ -e /usr/share/doc/kingbus/docs/1.0.0.md ] || echo 'no file of 1.0.0'
                echo 'name: mine' >/etc/kingbus/kingbus.yaml
                put 3.0.0
                kingbus-ctl --version
                cat /etc/kingbus/kingbus.yaml
                remove
                cat /var/lib/kingbus/identity "$(ls /etc/kingbus/kingbus.yaml /etc/kingbus/*.rpmsave 2>/dev/null)"
                find /usr/bin /usr/lib/systemd /usr/lib/kingbus /usr/share 2>/dev/null | grep -E 'kingbus|flashback|binlog-inspect' || echo 'nothing is left'
                put 3.0.0 >/dev/null
                cat /calls
                """, to: "life.sh")
            let script = """
                mkdir -p checkout programs layers; cp -r "$1"/{scripts,packaging,docs,LICENSE} "$1"/*.md checkout
                for version in 1.0.0 2.0.0 3.0.0; do
                    for name in kingbus-node kingbus-ctl binlog-inspect flashback; do
                        clang -DPROGRAM="\\"$2/$name\\"" -DVERSION="\\"$version\\"" program.c -o programs/$name
                    done
                    echo "# $version" >>checkout/packaging/kingbus.yaml
                    rm -f checkout/docs/?.0.0.md; touch checkout/docs/$version.md
                    KINGBUS_BUILD=$PWD/programs checkout/scripts/package \(format) --output packages >/dev/null
                done
                (cd packages && sha256sum --check --quiet ./*.sha256)
                tar -xf packages/kingbus-3.0.0-*.symbols.tar.xz; nm flashback.debug | grep -qw main
                unshare --mount sh -ec '
                    mount -t tmpfs tmpfs layers; cd layers; mkdir upper work root
                    mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
                    mount --rbind /dev root/dev; mount -t tmpfs tmpfs root/run
                    cp -r ../packages ../life.sh root; chroot root env PATH=/usr/sbin:/usr/bin sh -e /life.sh'
                """
            return try await run(script, in: folder)
        }

        /// The script gets the checkout and the folder of the programs as its arguments.
        private func run(_ script: String, in folder: TemporaryFolder) async throws -> [String] {
            let arguments = ["-C", folder.path, "bash", "-ec", script, "test", Repository.root, try Repository.folder(of: "kingbus-node")]
            return try await Command.succeed("/usr/bin/env", arguments, within: .seconds(600)).text.split(separator: "\n").map(String.init)
        }
    }
}

extension Trait where Self == ConditionTrait {
    fileprivate static var needsOwnRoot: Self {
        .enabled("needs root, namespaces, and a machine without the package") {
            await NamespaceNetwork.isPermitted() && !FileManager.default.fileExists(atPath: "/usr/bin/kingbus-node")
        }
    }
}
