import ArgumentParser
import BinlogInput
import ClusterAPI
import Common

extension GTIDSet {
    /// Reads a set as people type or paste it.
    ///
    /// - Throws: an error for the parser of the command line.
    init(typed text: String) throws {
        do throws(CodecError) { self = try GTIDSet(parsing: text.asTypedGTIDSet) } catch {
            throw ValidationError("'\(text)' is not a GTID set: \(error); example: 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5")
        }
    }

    /// Reads a set as ``init(typed:)`` does, or from the file of `@FILE`. A long set does not fit into an argument.
    ///
    /// - Throws: an error for the parser of the command line.
    init(typedOrInFile text: String) throws {
        guard text.hasPrefix("@") else {
            try self.init(typed: text)
            return
        }
        let content = try GTIDFile.text(at: String(text.dropFirst()))
        do throws(CodecError) { self = try GTIDSet(parsing: content) } catch {
            throw ValidationError("\(text) does not contain a MySQL GTID set: \(error)")
        }
    }
}

extension GTID {
    /// Reads one GTID as people type or paste it.
    ///
    /// - Throws: an error for the parser of the command line.
    init(typed text: String) throws {
        do throws(CodecError) { self = try GTID(parsing: text.asTypedGTIDSet) } catch {
            throw ValidationError("'\(text)' is not a single GTID: \(error); example: 3e11fa47-71ca-11e1-9e33-c80aa9429562:23")
        }
    }
}

// These functions throw errors for the parser of the command line. Unlike its own errors, they show what a value looks like.

extension ByteAmount {
    /// Reads `64MiB`, `10GiB`, `4096`.
    init(typed text: String) throws {
        guard let count = QuantityText.bytes(text) else { throw ValidationError("specify a size such as 64MiB, 500GiB or 500GB") }
        self.init(count: count)
    }
}

extension AgeAmount {
    /// Reads `90s`, `12h`, `7d`.
    init(typed text: String) throws {
        guard let seconds = QuantityText.seconds(text) else { throw ValidationError("specify a duration such as 90s, 12h or 1d") }
        self.init(seconds: seconds)
    }
}

extension Limit {
    /// Reads `none`, or an amount.
    init(typed text: String, amount: (String) throws -> Amount) rethrows { self = text == "none" ? .unlimited : .at(try amount(text)) }
}

/// A time to wait: `90`, `90s`, `500ms`, `5m`, `1h`.
struct WaitTime: Hashable {
    var duration: Duration

    /// - Throws: an error for the parser of the command line.
    init(typed text: String) throws {
        guard let time = WaitTime(parsing: text) else { throw ValidationError("'\(text)' is not a duration such as 500ms, 30s, 5m, 1h") }
        self = time
    }

    /// Nil for any other text.
    init?(parsing text: String) {
        let units: [(name: String, milliseconds: Int64)] = [("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000), ("", 1000)]
        guard let unit = units.first(where: { text.hasSuffix($0.name) }), let number = UInt32(text.dropLast(unit.name.count)) else {
            return nil
        }
        duration = .milliseconds(Int64(number) * unit.milliseconds)
    }
}
