import TestSupport
import Testing

/// The suites that start servers are extensions of this one. scripts/test gives each suite a process of its own, and runs only a few at the
/// same time. So the machine is about equally busy during each test, and the same deadlines fit all.
@Suite(.needsServers) enum IntegrationTests {}
