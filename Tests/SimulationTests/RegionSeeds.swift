/// The seeds whose runs have two regions, in each simulation that knows regions.
///
/// They have a range of their own, because tests name low seeds for the faults and rules that those reach.
enum RegionSeeds {
    private static let range: Range<UInt64> = 100_000..<200_000

    /// Above the range, two of eleven seeds have regions. No other choice of a run depends on that remainder.
    static func contains(_ seed: UInt64) -> Bool { range.contains(seed) || seed >= range.upperBound && seed % 11 < 2 }

    /// The seeds of a test. If they begin with 1, a tenth as many with regions follow.
    static func adding(to seeds: Range<UInt64>) -> [UInt64] {
        Array(seeds) + range.prefix(seeds.lowerBound == 1 ? seeds.count / 10 : 0)
    }
}
