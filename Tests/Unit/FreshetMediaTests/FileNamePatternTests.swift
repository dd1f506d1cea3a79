import Testing

@testable import FreshetMedia

@Suite struct FileNamePatternTests {
    /// At eleven in the morning: the fifteenth from Samoa to Fiji.
    private let time = 14 * 86_400 + 39_600

    @Test(arguments: [
        ("a-%03d-%2d.ts", "a-007-07.ts"), ("%%03d-%m-%d.ts", "%03d-01-15.ts"),
        ("%F/%05d.ts", "1970-01-15/00007.ts"),
        ("%Y%m%dT.ts", "19700115T.ts"), ("%-m.ts", "1.ts"), ("%Yweek%j.ts", "1970week015.ts"),
        ("My%20Show-%05d.ts", "My%20Show-00007.ts"), ("caf%C3%A9%20%Y.ts", "caf%C3%A9%201970.ts"),
        ("100%-%Y.ts", "100%-1970.ts"), ("%05dpart.ts", "00007part.ts"),
    ])
    func `fields are filled in`(name: String, expected: String) {
        let pattern = FileNamePattern(name, isSegmented: true)
        #expect(!pattern.isExact)
        #expect(pattern.path(number: 7, seconds: time) == expected)
    }

    @Test(arguments: [
        "My%20Show.ts", "My%20day.ts", "100%.ts", "100%", "100%done.ts", "50% off.ts", "100%_final.ts",
        "a%2Fb.ts",
        "caf%C3%A9.ts", "caf%c3%a9.ts", "a%E2%80%93b.ts", "%d0%9f%d1%80.ts", "M%FCller.ts", "%5B1%5D.ts",
        "rock%roll.ts", "key%3dvalue.ts", "a%0Ab.ts", "99%n.ts", "%99999999999999999999d.ts",
    ])
    func `other percent signs are part of the name`(name: String) {
        let pattern = FileNamePattern(name, isSegmented: false)
        #expect(pattern.isExact)
        #expect(pattern.path(number: 1, seconds: time) == name)
        let (stem, fileExtension) = FileNamePattern.split(name)
        let segment = FileNamePattern(name, isSegmented: true).path(number: 1, seconds: time)
        #expect(segment == stem + "-00001" + fileExtension)
    }
}
