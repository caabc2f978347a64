import Foundation
import Testing

@Suite struct LayerTests {
    /// The uses between folders that are a part of a cycle, for example `A/One.swift uses Two of B`.
    private func cycles(in files: [SourceFile]) -> [String] {
        let homes = Dictionary(files.flatMap { file in file.declared.map { ($0, file.folder) } }) { first, _ in first }
        let uses = files.flatMap { file in
            file.used.compactMap { name in homes[name].flatMap { $0 == file.folder ? nil : (file: file, name: name, folder: $0) } }
        }
        var reached = Dictionary(grouping: uses, by: \.file.folder).mapValues { Set($0.map(\.folder)) }
        for (middle, _) in reached {
            for (folder, others) in reached where others.contains(middle) { reached[folder] = others.union(reached[middle] ?? []) }
        }
        return uses.filter { reached[$0.folder]?.contains($0.file.folder) == true }
            .map { "\($0.file.path) uses \($0.name) of \($0.folder)" }.sorted()
    }

    @Test func `the folders of a module have no cycle`() throws {
        let modules = try Checkout.modules.get()
        #expect(modules.count > 20)
        for (name, files) in modules { #expect(cycles(in: files) == [], "in \(name), move a type below all of its users") }
    }

    @Test func `a cycle over three folders is found, also through an interpolation`() {
        let files = [
            SourceFile("A/One.swift", text: "struct One { let two: Two }"),
            SourceFile("B/Two.swift", text: ##"struct Two { let text = #"\(One()) \#(three())"# } // One"##),
            SourceFile("Three.swift", text: "func three() -> One? { nil }"),
            SourceFile("D/Four.swift", text: "struct Four { let one: One }"),
        ]
        #expect(cycles(in: files) == ["A/One.swift uses Two of B", "B/Two.swift uses three of .", "Three.swift uses One of A"])
        #expect(cycles(in: Array(files.dropFirst())) == [])
    }

    @Test func `only the library has public declarations`() throws {
        let library = try Checkout.libraryModules()
        let withPublic = try Checkout.modules.get().flatMap { name, files in
            files.filter { $0.tokens.contains("public") }.map { (module: name, path: $0.path) }
        }
        #expect(withPublic.contains { $0.module == "Common" })
        #expect(withPublic.filter { !library.contains($0.module) }.map { "\($0.module)/\($0.path)" } == [], "write package instead")
    }

    /// If a server closes a connection while URLSession gives it up, libdispatch can end the whole process: "Source finalized twice".
    @Test func `neither a program nor a test uses URLSession`() throws {
        for folder in ["Sources", "Tests"] {
            let paths = try FileManager.default.subpathsOfDirectory(atPath: Checkout.root.appending(path: folder).path)
            let users = try paths.filter {
                try $0.hasSuffix(".swift") && Checkout.text(of: "\(folder)/\($0)").contains("import " + "FoundationNetworking")
            }
            #expect(paths.count > 100 && users == [])
        }
    }

    /// Foundation links ICU, whose data has 35 MB.
    @Test func `no module imports more of Foundation than FoundationEssentials`() throws {
        for (name, files) in try Checkout.modules.get() {
            let imports = files.flatMap { zip($0.tokens, $0.tokens.dropFirst()).filter { $0.0 == "import" }.map(\.1) }
            #expect(imports.filter { $0.hasPrefix("Foundation") && $0 != "FoundationEssentials" } == [], "in \(name)")
        }
    }

    @Test func `the manifest states the purpose of each module, after those that it imports`() throws {
        let listed = try Checkout.text(of: "Package.swift").matches(of: /\/\/ [^\n]+\.\n +(?:module|program)\(\s*"([\w-]+)"/).map {
            "\($0.1)"
        }
        let modules = try Checkout.modules.get()
        for (name, files) in modules {
            let place = try #require(listed.firstIndex(of: name), "\(name) has no line of purpose")
            let imports = files.flatMap { zip($0.tokens, $0.tokens.dropFirst()).filter { $0.0 == "import" }.map(\.1) }
            #expect(Set(imports).intersection(listed[place...]) == [], "\(name) imports a module that stands after it")
        }
    }
}
