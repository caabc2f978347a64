import ObjectStore

extension StoreURL {
    /// Whether both name the same objects. They may differ in how these are reached and written.
    package func isSamePlace(as other: StoreURL) -> Bool {
        guard case .s3(let own) = place, case .s3(let theirs) = other.place else { return place == other.place }
        return own.bucket == theirs.bucket && own.prefix == theirs.prefix && own.endpoint == theirs.endpoint
    }

    /// The parameter that says where credentials come from, such as `auth=instance`; nil if there is none.
    package var namedLogin: String? {
        guard case .s3(let location) = place else { return nil }
        return location.usesInstanceRole ? "auth=instance" : location.profile.map { "profile=\($0)" }
    }

    /// Whether it has `auth=instance`.
    package var usesInstanceRole: Bool {
        get { if case .s3(let location) = place { location.usesInstanceRole } else { false } }
        set {
            guard case .s3(var location) = place else { return }
            location.usesInstanceRole = newValue
            place = .s3(location)
        }
    }
}
