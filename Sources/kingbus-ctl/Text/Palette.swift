/// Colours for a terminal that can show them.
struct Palette {
    let isOn: Bool

    func good(_ text: String) -> String { paint(text, 32) }
    func bad(_ text: String) -> String { paint(text, 31) }

    private func paint(_ text: String, _ colour: Int) -> String { isOn ? "\u{1b}[\(colour)m\(text)\u{1b}[0m" : text }
}
