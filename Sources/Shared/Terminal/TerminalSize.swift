import Glibc

/// The size of a terminal's window, in characters.
package struct TerminalSize: Hashable, Sendable {
    package var columns: Int
    package var rows: Int
}

extension TerminalSize {
    /// The present size; 80 by 24 if the descriptor is not a terminal, or the terminal reports no size.
    package init(of descriptor: Int32) {
        var size = winsize()
        _ = ioctl(descriptor, UInt(TIOCGWINSZ), &size)
        self.init(columns: size.ws_col > 0 ? Int(size.ws_col) : 80, rows: size.ws_row > 0 ? Int(size.ws_row) : 24)
    }
}
