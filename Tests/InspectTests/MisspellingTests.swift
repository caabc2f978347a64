import Testing

@testable import BinlogInput

/// An excluded name that matches nothing is refused only if it looks like a typing mistake.
@Suite struct MisspellingTests {
    @Test(arguments: [
        ("shop.oders", "shop.orders"), ("order", "shop.orders"), ("itemz", "shop.items"), ("shpo.log", "shop.log"), ("Log", "shop.log"),
        (" log", "shop.log"), ("log%", "shop.log_1"), ("category", "shop.categories"), ("addresses", "shop.address"), ("shops", "shop"),
    ])
    func `a slip of the hand or a plural is a mistake`(typed: String, name: String) { #expect(Misspelling(typed).mayMean(name)) }

    @Test(arguments: [
        ("shop.log", "shop.blog"), ("blog", "shop.log"), ("cart", "shop.card"), ("log_1", "shop.log_2"), ("shop1.log", "shop2.log"),
        ("order_logs", "shop.order_tags"), ("crm.log", "shop.log"), ("hosts", "shop.posts"), ("", "shop.a"),
    ])
    func `another word or shard is no mistake`(typed: String, name: String) { #expect(!Misspelling(typed).mayMean(name)) }
}
