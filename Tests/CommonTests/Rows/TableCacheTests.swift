import Common
import Testing

@Suite struct TableCacheTests {
    @Test("tables that are used stay, however many others come")
    func used() {
        var cache = TableCache<Int>(maxCount: 8, maxWeight: 1000)
        for id in 0..<1000 as Range<UInt64> {
            cache.insert(Int(id), for: id, weight: 1)
            #expect(cache.find(0) == 0 && cache.find(id) == Int(id))
            #expect(cache.count <= 8)
        }
    }

    @Test("what was kept last stays while half of the cache comes behind it")
    func statement() {
        var cache = TableCache<Int>(maxCount: 8, maxWeight: 80)
        for start in 0..<50 as Range<UInt64> {
            for id in start..<start + 4 { cache.insert(1, for: id, weight: 10) }
            for id in start..<start + 4 { #expect(cache.find(id) == 1) }
        }
    }

    @Test("heavy ones push out others, and one that is too heavy is kept alone")
    func weight() {
        var cache = TableCache<Int>(maxCount: 8, maxWeight: 80)
        for id in 0..<100 as Range<UInt64> {
            cache.insert(1, for: id, weight: 50)
            #expect(cache.find(id) == 1 && cache.count <= 2)
        }
        cache.insert(2, for: 99, weight: 1)
        #expect(cache.find(99) == 2)
        cache.removeAll()
        #expect(cache.count == 0 && cache.find(99) == nil)
    }

    /// The number of tables that are not found in each round, if the traffic goes round `count` tables.
    private func misses(goingRound count: UInt64, _ cache: inout TableCache<UInt64>) -> [Int] {
        (0..<4).map { _ in
            (0..<count).count { id in
                let found = cache.find(id)
                #expect(found == nil || found == id)
                if found == nil { cache.insert(id, for: id, weight: 10) }
                return found == nil
            }
        }
    }

    @Test("the cache grows for tables that return, and not for ids that are used once")
    func growth() {
        var cache = TableCache<UInt64>(maxCount: 8000, maxWeight: 80_000)
        #expect(misses(goingRound: 7000, &cache) == [7000, 5000, 0, 0])
        cache.removeAll()
        for id in 0..<10_000 as Range<UInt64> { cache.insert(id, for: id, weight: 10) }
        #expect(cache.count == 2000)
    }

    @Test("it does not grow for ids that are used once in a log that is read backwards")
    func backwards() {
        var cache = TableCache<UInt64>(maxCount: 8000, maxWeight: 80_000)
        for id in (0..<10_000 as Range<UInt64>).reversed() { cache.insert(id, for: id, weight: 10) }
        #expect(cache.count == 2000)
    }

    @Test("ids with the same lowest bits keep their own values, also after one of them is replaced")
    func collisions() {
        var cache = TableCache<UInt64>(maxCount: 100, maxWeight: 1000)
        let ids = (0..<20 as Range<UInt64>).map { $0 << 32 }
        for id in ids { cache.insert(id, for: id, weight: 1) }
        for id in ids { #expect(cache.find(id) == id) }
        #expect(cache.find(20 << 32) == nil)
        cache.insert(7, for: 0, weight: 1)
        for id in ids.reversed() { #expect(cache.find(id) == (id == 0 ? 7 : id)) }
    }

    @Test("with a tenth more tables than fit, most are still found", arguments: [(8000, 1_000_000), (100_000, 80_000)])
    func beyondTheLimit(maxCount: Int, maxWeight: Int) {
        var cache = TableCache<UInt64>(maxCount: maxCount, maxWeight: maxWeight)
        let last = misses(goingRound: 8800, &cache)[3]
        #expect(800...2640 ~= last && cache.count == 8000)
    }
}
