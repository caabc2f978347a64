import ArgumentParser

/// The option that names the ``WriterZone``.
package struct WriterZoneOption: ParsableArguments {
    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Time zone of the sessions that wrote the rows, such as +08:00 or Europe/Berlin. The generated SQL needs it if a generated "
                + "column, index or CHECK constraint uses a TIMESTAMP. (default: the server's time_zone)",
            valueName: "zone"),
        transform: { name in
            guard let zone = WriterZone(name: name) else { throw ValidationError("use a zone such as +08:00, Europe/Berlin or SYSTEM") }
            return zone
        })
    package var writerTimeZone: WriterZone?

    package init() {}
}
