import Foundation

/// The time limit, in minutes, of a test that only computes. The long run gives such tests only the processor time that the timed tests leave,
/// and starts all of them at once, so one can wait for an hour.
package let computingMinutes: Int = ProcessInfo.processInfo.environment["KINGBUS_LONG"] == "1" ? 240 : 10
