import LogFormat
import Testing

@testable import LogStore

@Suite struct RecoveryDecisionTests {
    struct Case: Hashable {
        let flaw: SegmentFlaw.Kind?
        let place: RecoveryPlace
        let isDurable: Bool
    }

    static let table: [Case: RecoveryDecision] = [
        Case(flaw: nil, place: .earlierFile, isDurable: false): .keep,
        Case(flaw: nil, place: .earlierFile, isDurable: true): .keep,
        Case(flaw: nil, place: .beginningOfLastFile, isDurable: false): .keep,
        Case(flaw: nil, place: .beginningOfLastFile, isDurable: true): .keep,
        Case(flaw: nil, place: .entriesOfLastFile, isDurable: false): .keep,
        Case(flaw: nil, place: .entriesOfLastFile, isDurable: true): .refuseCorruption,
        Case(flaw: .damage, place: .earlierFile, isDurable: false): .refuseCorruption,
        Case(flaw: .damage, place: .earlierFile, isDurable: true): .refuseCorruption,
        Case(flaw: .damage, place: .beginningOfLastFile, isDurable: false): .removeFile,
        Case(flaw: .damage, place: .beginningOfLastFile, isDurable: true): .refuseCorruption,
        Case(flaw: .damage, place: .entriesOfLastFile, isDurable: false): .truncate,
        Case(flaw: .damage, place: .entriesOfLastFile, isDurable: true): .refuseCorruption,
        Case(flaw: .contradiction, place: .earlierFile, isDurable: false): .refuseCorruption,
        Case(flaw: .contradiction, place: .earlierFile, isDurable: true): .refuseCorruption,
        Case(flaw: .contradiction, place: .beginningOfLastFile, isDurable: false): .refuseCorruption,
        Case(flaw: .contradiction, place: .beginningOfLastFile, isDurable: true): .refuseCorruption,
        Case(flaw: .contradiction, place: .entriesOfLastFile, isDurable: false): .refuseCorruption,
        Case(flaw: .contradiction, place: .entriesOfLastFile, isDurable: true): .refuseCorruption,
        Case(flaw: .newerVersion, place: .earlierFile, isDurable: false): .refuseNewerVersion,
        Case(flaw: .newerVersion, place: .earlierFile, isDurable: true): .refuseNewerVersion,
        Case(flaw: .newerVersion, place: .beginningOfLastFile, isDurable: false): .refuseNewerVersion,
        Case(flaw: .newerVersion, place: .beginningOfLastFile, isDurable: true): .refuseNewerVersion,
        Case(flaw: .newerVersion, place: .entriesOfLastFile, isDurable: false): .refuseNewerVersion,
        Case(flaw: .newerVersion, place: .entriesOfLastFile, isDurable: true): .refuseNewerVersion,
    ]

    @Test("every combination of flaw, place and mark has its decision")
    func exhaustive() {
        for flaw in [nil] + SegmentFlaw.Kind.allCases {
            for place in RecoveryPlace.allCases {
                for isDurable in [false, true] {
                    let expected = Self.table[Case(flaw: flaw, place: place, isDurable: isDurable)]
                    #expect(RecoveryDecision(flaw, in: place, isDurable: isDurable) == expected)
                }
            }
        }
    }
}
