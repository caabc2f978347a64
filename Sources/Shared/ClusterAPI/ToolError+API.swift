import Common

extension ToolError {
    /// An error of a tool that scripts can recognise as they do one of the API.
    package init(_ code: Code, _ message: String, hint: String? = nil, apiCode: APIErrorCode) {
        self.init(code, message, hint: hint, apiCode: apiCode.rawValue)
    }

    /// Whether the error has one of the codes. An unknown code of a newer node is none of them.
    package func has(_ codes: APIErrorCode...) -> Bool { codes.contains { $0.rawValue == apiCode } }
}
