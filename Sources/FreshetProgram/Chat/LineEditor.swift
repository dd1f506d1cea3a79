import FreshetNet
import Glibc

/// Edits one line on the terminal's last row. A long line scrolls sideways, so erasing one row makes way for output.
final class LineEditor {
    private var saved = termios()
    private var before = ""
    private var after = ""
    /// The start of a UTF-8 or escape sequence.
    private var pending: [UInt8] = []
    /// Ctrl-D was typed on an empty line.
    private(set) var hasEnded = false
    private static let prompt = "> "
    private static let byteCountLimit = 65_536

    /// Turns off the terminal's echo and line mode until it is released; `nil` without a terminal that can erase.
    init?() {
        let kind = getenv("TERM").map { String(cString: $0) }
        guard isatty(STDOUT_FILENO) == 1, kind != "dumb", tcgetattr(STDIN_FILENO, &saved) == 0 else {
            return nil
        }
        takeTerminal()
    }

    deinit { releaseTerminal() }

    private func takeTerminal() {
        var raw = saved
        raw.c_lflag &= ~tcflag_t(ICANON | ECHO)
        withUnsafeMutableBytes(of: &raw.c_cc) { keys in
            keys[Int(VMIN)] = 1
            keys[Int(VTIME)] = 0
            // These would stop the program with the terminal in this mode.
            keys[Int(VSUSP)] = 0
            keys[Int(VQUIT)] = 0
        }
        tcsetattr(STDIN_FILENO, TCSANOW, &raw)
        isActive = true
        draw()
    }

    private var isActive = false

    private func releaseTerminal() {
        guard isActive else { return }
        erase()
        tcsetattr(STDIN_FILENO, TCSANOW, &saved)
        isActive = false
    }

    /// Takes typed bytes, and returns the lines that were entered.
    func take(_ bytes: ArraySlice<UInt8>) -> [String] {
        var lines: [String] = []
        for byte in bytes where !hasEnded {
            // A control key also ends a sequence that is not complete.
            if byte < 0x20 { pending = [] }
            pending.append(byte)
            guard isComplete else { continue }
            let key = String(decoding: pending, as: UTF8.self)
            pending = []
            if key == "\n" || key == "\r" || before.utf8.count + after.utf8.count >= LineEditor.byteCountLimit
            {
                lines.append(before + after)
                (before, after) = ("", "")
            }
            press(key)
        }
        if hasEnded { releaseTerminal() } else { draw() }
        return lines
    }

    private var isComplete: Bool {
        guard pending[0] == 0x1B else { return pending.count >= min(4, (~pending[0]).leadingZeroBitCount) }
        guard pending.count > 1 else { return false }
        guard pending[1] == UInt8(ascii: "[") || pending[1] == UInt8(ascii: "O") else { return true }
        return pending.count > 2 && pending[pending.count - 1] >= 0x40 || pending.count > 16
    }

    private func press(_ key: String) {
        switch key.hasPrefix("\u{1B}O") ? "\u{1B}[" + key.dropFirst(2) : key {
        case "\u{7F}", "\u{8}": _ = before.popLast()
        case "\u{4}" where before.isEmpty && after.isEmpty: hasEnded = true
        case "\u{4}", "\u{1B}[3~": after = String(after.dropFirst())
        case "\u{2}", "\u{1B}[D": if let last = before.popLast() { after.insert(last, at: after.startIndex) }
        case "\u{6}", "\u{1B}[C": if !after.isEmpty { before.append(after.removeFirst()) }
        case "\u{1}", "\u{1B}[H", "\u{1B}[1~", "\u{1B}[7~": (before, after) = ("", before + after)
        case "\u{5}", "\u{1B}[F", "\u{1B}[4~", "\u{1B}[8~": (before, after) = (before + after, "")
        case "\u{15}": before = ""
        case "\u{B}": after = ""
        case "\u{17}":
            while before.last == " " { before.removeLast() }
            while let last = before.last, last != " " { before.removeLast() }
        case "\u{1A}":
            releaseTerminal()
            kill(0, SIGTSTP)
            takeTerminal()
        case "\t": before += " "
        default: if SafeText.escaped(key) == key { before += key }
        }
    }

    /// Erases the line from the screen.
    func erase() { if isActive { Terminal.control(Terminal.Erase.line.rawValue) } }

    /// Shows the part of the line around the cursor.
    func draw() {
        guard isActive else { return }
        var size = winsize()
        let columnCount =
            ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 ? size.ws_col : 80
        var spareCount = Int(columnCount) - LineEditor.prompt.count - 1
        // Too wide an estimate only scrolls early: the terminal itself keeps the cursor's place.
        func fits(_ character: Character) -> Bool {
            let width = character.unicodeScalars.reduce(0) { $0 + ($1.value < 0x1100 ? 1 : 2) }
            guard width <= spareCount else { return false }
            spareCount -= width
            return true
        }
        let left = String(Array(before.reversed().prefix(while: fits)).reversed())
        let right = after.prefix(while: fits)
        let (save, restore) = ("\u{1B}7", "\u{1B}8")
        Terminal.control(Terminal.Erase.line.rawValue + LineEditor.prompt + left + save + right + restore)
    }
}
