import Testing

/// Starts a site before a suite's first test, and stops it after its last one. The tests get it from ``Site/current``.
struct SiteTrait: SuiteTrait, TestScoping {
    @TaskLocal fileprivate static var site: Site?

    let start: @Sendable () async throws -> Site

    func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        try await Self.$site.withValue(try await start(), operation: function)
    }
}

extension Trait where Self == SiteTrait {
    static func site(_ start: @escaping @Sendable () async throws -> Site) -> Self { SiteTrait(start: start) }
}

extension Site {
    /// The site of the suite.
    static var current: Site { get throws { try #require(SiteTrait.site) } }
}
