extension StoreURL {
    /// The store at this URL. It sends no request and does not look at the folder, so it does not block for a store that hangs.
    ///
    /// - Throws: `invalidSetting`
    package func open(_ options: StoreOptions) throws(StoreError) -> any ObjectStore {
        switch place {
        case .folder(let path): return FolderStore(url: self, root: path, options: options)
        case .s3(let location): return try S3Store(url: self, location: location, options: options)
        }
    }

    /// The URL to store with a key from a file. Nodes get only the key, so the URL takes the file's region, endpoint, style and authority,
    /// unless it has its own.
    ///
    /// - Throws: `invalidSetting` if the URL names another way to log in, or if it cannot express a setting of the file.
    package func completed(by credentials: StoreCredentials) throws(StoreError) -> StoreURL {
        guard case .s3(let location) = place else { return self }
        guard !location.usesInstanceRole else { throw Self.refusal("cannot have auth=instance if --credentials-file is given") }
        var url = self
        let options = StoreOptions(credentials: credentials, environment: { _ in nil })
        url.place = .s3(try AWSSettings(location: location, options: options).completedLocation())
        return try StoreURL(parsing: url.description)
    }
}
