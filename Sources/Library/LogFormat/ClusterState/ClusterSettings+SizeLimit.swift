extension ClusterSettings {
    /// The value of `retainBytes` if an operator has chosen no limit. Every release reads it as a limit that is never reached. Nil, in
    /// contrast, may only mean that nobody has thought of a limit.
    package static let chosenUnlimitedBytes: UInt64 = .max

    /// The limit of the log's size; nil if there is none, by choice or not.
    package var sizeLimit: UInt64? { retainBytes == Self.chosenUnlimitedBytes ? nil : retainBytes }
}
