import CCrashReport
import Common

/// Lets a crash print the addresses of its calls. The programs of a package have no symbols, and would otherwise die without a word.
///
/// - Parameter program: the name for the report's first line.
package func reportCrashes(of program: String) {
    kingbus_report_crashes(
        "\(program) \(kingbusVersion) has crashed. Please report these addresses, which resolve with the release's symbols:")
}
