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
}
