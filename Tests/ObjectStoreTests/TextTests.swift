import Common
import Testing

@testable import ObjectStore

@Suite struct StoreURLTests {
    @Test(arguments: [
        ("s3://logs", "s3://logs"), ("s3://logs/", "s3://logs"), ("s3://logs/a/b.c/?", "s3://logs/a/b.c"),
        ("file:///mnt//my%20archive/?timeline=20261225T213000Z-3fa9c1d2", "file:///mnt/my%20archive?timeline=20261225T213000Z-3fa9c1d2"),
        (
            "s3://b/p?storage-class=standard_ia&profile=x&ca=/etc/a%26b.pem&style=host&endpoint=https%3A%2F%2F[::1]:9000/&region=auto",
            "s3://b/p?region=auto&endpoint=https://[::1]:9000&style=host&ca=/etc/a%26b.pem&profile=x&storage-class=STANDARD_IA"
        ),
        ("s3://b?auth=instance&endpoint=http://localhost:80", "s3://b?endpoint=http://localhost&auth=instance"),
        ("s3://b?kms-key=arn:aws:kms:eu-west-1:1:key/a&sse=AWS:KMS", "s3://b?sse=aws:kms&kms-key=arn:aws:kms:eu-west-1:1:key/a"),
    ])
    func `a URL has one shortest text`(text: String, shortest: String) throws {
        let url = try StoreURL(parsing: text)
        #expect(url.description == shortest && !url.isInsecure)
        #expect(try StoreURL(parsing: shortest) == url)
    }

    @Test func `plain http to another machine is insecure`() throws {
        #expect(try StoreURL(parsing: "s3://b?endpoint=http://127.invalid").isInsecure)
    }

    @Test(arguments: [
        ("/mnt/archive", "must start with s3:// or file://"), ("file://mnt/archive", "three slashes"), ("file:///", "needs a directory"),
        ("file:///a?region=x", "only the parameter timeline"), ("file:///a%00", "control character"), ("file:///100%", "%25"),
        ("s3://", "bucket name"), ("s3://host:9000/b", "?endpoint="), ("s3://id:hunter2@b", "--credentials-file"),
        ("s3://id:hunter2/x@b", "--credentials-file"), ("s3://b/a b", "prefix"), ("s3://b/a//b", "prefix"), ("s3://b/../a", "prefix"),
        ("s3://b?secret=hunter2", "only the parameters"), ("s3://b?hunter2", "without a value"),
        ("s3://b?region=a&region=b", "duplicate parameter"),
        ("s3://b?region=a.b", "region"), ("s3://b?endpoint=host:9000", "endpoint"), ("s3://b?endpoint=https://id:hunter2@host", "endpoint"),
        ("s3://b?endpoint=https://host/b", "endpoint"), ("s3://b?style=virtual", "style=path"), ("s3://b?auth=role", "auth=instance"),
        ("s3://b?auth=instance&profile=a", "cannot have both"), ("s3://b?endpoint=http://localhost&ca=/a", "https"),
        ("s3://b?storage-class=glacier", "cannot be read immediately"), ("s3://b?storage-class=DEEP_ARCHIVE", "cannot be read immediately"),
        ("s3://b?sse=hunter2", "sse=AES256"), ("s3://b?sse=AES256&kms-key=a", "only with sse=aws:kms"),
        ("s3://b?kms-key=a%20b", "invalid kms-key"),
        ("s3://b?timeline=a/b", "timeline"), ("file:///" + String(repeating: " ", count: 1000), "2048 bytes"),
    ])
    func `a wrong URL is refused with the reason, and without a secret`(text: String, reason: String) {
        #expect(!expectError(.invalidSetting, reason) { try StoreURL(parsing: text) }.contains("hunter2"))
    }
}

@Suite struct WireTextTests {
    private let document = """
        <?xml version="1.0"?>\n <!-- c --><R xmlns="a>b" x='"'><E/><T>&quot;a&#34;&#xE4;<![CDATA[<&]]>&amp;</T ><T>2</T></R>
        """

    @Test func `a document is read with its entities`() throws {
        let root = try #require(XMLElement(parsing: Array((document + "\n").utf8)))
        #expect(root.name == "R" && root.children.map(\.name) == ["E", "T", "T"] && root["E"] == "" && root["T"] == "\"a\"ä<&&")
        #expect(XMLElement(parsing: Array("<a>\(XMLElement.escaped("<&>"))</a>".utf8))?.text == "<&>")
    }

    @Test func `a document that is cut anywhere, or is malformed, is refused`() {
        for count in 0..<document.utf8.count { #expect(XMLElement(parsing: Array(document.utf8.prefix(count))) == nil) }
        let deep = String(repeating: "<a>", count: 17) + String(repeating: "</a>", count: 17)
        for text in ["<a></b>", "<a/><a/>", "x<a/>", "<a>&x;</a>", "<a>&#xD800;</a>", "<!DOCTYPE a><a/>", "<a <b/></a>", deep] {
            #expect(XMLElement(parsing: Array(text.utf8)) == nil, "\(text)")
        }
    }

    @Test func `times are read and written in UTC`() {
        #expect(CompactTime.text(1_798_761_661) == "20270101T000101Z")
        #expect(WireTime.seconds(iso: "2027-01-01T00:01:01.900Z") == 1_798_761_661)
        for text in ["2027-01-01T01:31:01.9+01:30", "2026-12-31T19:01:01-0500", "2027-01-01T02:01:01+02"] {
            #expect(WireTime.seconds(iso: text) == 1_798_761_661)
        }
        #expect(WireTime.seconds(http: "Fri, 01 Jan 2027 00:01:01 GMT") == 1_798_761_661)
        #expect(WireTime.seconds(iso: "2027-13-01T00:01:01Z") == nil && WireTime.seconds(http: "yesterday") == nil)
    }
}
