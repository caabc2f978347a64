/// Text in the format that Prometheus reads.
package enum MetricText {
    /// The value of a label, without the quotes around it.
    package static func label(_ value: String) -> String { value.escaping(["\\": "\\\\", "\n": "\\n", "\"": "\\\""]) }

    /// The text of a `# HELP` line.
    package static func help(_ text: String) -> String { text.escaping(["\\": "\\\\", "\n": "\\n"]) }
}
