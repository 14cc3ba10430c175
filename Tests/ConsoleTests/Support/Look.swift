import BrowserTesting

/// A way to look at a page.
struct Look {
    var size: Browser.Size
    var appearance: Browser.Appearance
    /// What those before do not tell.
    var aspect: Browser.Aspect
    static let all = [
        Look(size: .desk, appearance: .light, aspect: .all), Look(size: .desk, appearance: .dark, aspect: .colours),
        Look(size: .phone, appearance: .light, aspect: .layout),
    ]
}
