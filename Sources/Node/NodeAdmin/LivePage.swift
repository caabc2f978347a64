import CLibcrypto
import FoundationEssentials
import HTTPTypes
import NIOCore

/// `GET /`: a page that shows the cluster live.
///
/// The build embeds the files of the folder `Page`, and the browser gets them as one document without outside assets.
/// It contains no secret, so it needs no token. Its script asks for a token if the API needs one.
enum LivePage {
    static let answer = AdminAnswer(
        status: .ok, contentType: "text/html; charset=utf-8", body: ByteBuffer(string: html),
        headers: [.contentSecurityPolicy: policy, .referrerPolicy: "no-referrer"])

    /// What the browser shows before the first answer. The script fills `content`.
    private static let markup = String(decoding: PackageResources.index_html, as: UTF8.self)
    static let style = String(decoding: PackageResources.page_css, as: UTF8.self)
    /// The last file starts the page.
    static let script = [
        PackageResources.elements_js, PackageResources.api_js, PackageResources.charts_js, PackageResources.topology_js,
        PackageResources.sections_js, PackageResources.page_js,
    ].map { String(decoding: $0, as: UTF8.self) }.joined(separator: "\n")

    static let html = markup.replacing("/*STYLE*/", with: style).replacing("/*SCRIPT*/", with: script)

    /// Only this style and this script may run, and only this node is asked. So text that comes from the API cannot run as a script, and no
    /// other page can show this one in a frame.
    static let policy = [
        "default-src 'none'", "style-src '\(hash(of: style))'", "script-src '\(hash(of: script))'", "connect-src 'self'", "img-src data:",
        "base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'",
    ].joined(separator: "; ")

    /// A text as a Content Security Policy names it.
    private static func hash(of text: String) -> String {
        let bytes = Array(text.utf8)
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        _ = SHA256(bytes, bytes.count, &digest)
        return "sha256-" + Data(digest).base64EncodedString()
    }
}

extension HTTPField.Name {
    fileprivate static let referrerPolicy = HTTPField.Name("Referrer-Policy")!
}
