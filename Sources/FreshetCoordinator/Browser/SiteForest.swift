/// The trees of the pages in one site. Each root takes one copy of the stream from the gateway.
///
/// All trees but the last are full, so a decision reads two trees at most. A page that leaves is replaced by a leaf, so no
/// other page changes its depth.
struct SiteForest {
    typealias PageID = BrowserDirector.PageID

    /// How likely a new link to a page is to open. The best comes first.
    enum Reliability: Int { case proven, unknown, doubtful }

    /// A page and its position.
    struct Node {
        fileprivate(set) var forwards: Bool
        fileprivate(set) var reliability = Reliability.proven
        fileprivate(set) var parent: PageID?
        fileprivate(set) var children: [PageID] = []
        /// 0 for a root.
        fileprivate(set) var depth = 0
        fileprivate var waitingIndex: Int?
    }

    private(set) var nodes: [PageID: Node] = [:]
    private var roots: [PageID] = []
    /// Pages that do not forward and have no slot.
    private var waiting: [PageID] = []
    private var moved: [PageID] = []

    /// The pages whose parent may have changed since the last call.
    mutating func takeMoved() -> [PageID] {
        defer { moved = [] }
        return moved
    }

    /// Adds `page`. A lower number is an older page.
    mutating func add(_ page: PageID, forwards: Bool, reliability: Reliability) {
        nodes[page] = Node(forwards: forwards, reliability: reliability)
        place(page)
        placeWaiting()
    }

    /// Adds `page` below `parent`. False if that has no slot.
    mutating func restore(_ page: PageID, forwards: Bool, below parent: PageID) -> Bool {
        guard SiteForest.hasSlot(self[parent]) else { return false }
        nodes[page] = Node(forwards: forwards)
        attach(page, to: parent)
        return true
    }

    /// Adds `page` as a root whose tree is about to return. ``merge()`` must follow.
    mutating func restoreRoot(_ page: PageID) {
        nodes[page] = Node(forwards: true)
        roots.insert(page, at: 0)
    }

    /// Moves the pages of the smaller trees into the free slots of the larger ones.
    mutating func merge() {
        roots = roots.map { (-members(of: $0).count, $0) }.sorted(by: <).map(\.1)
        for root in roots where roots.contains(root) { fill(root) }
        placeWaiting()
    }

    mutating func setReliability(_ reliability: Reliability, of page: PageID) {
        nodes[page]?.reliability = reliability
    }

    /// Lets `page` have children, and keeps its link. False unless it has a parent.
    mutating func allowForwarding(_ page: PageID) -> Bool {
        guard self[page].parent != nil else { return false }
        self[page].forwards = true
        fill(root(of: page))
        placeWaiting()
        return true
    }

    /// Removes `page`, if it is there.
    mutating func remove(_ page: PageID) {
        guard let node = nodes[page] else { return }
        var root = root(of: page)
        if let index = node.waitingIndex {
            removeWaiting(at: index)
        } else if node.children.isEmpty {
            detach(page)
        } else if let leaf = substitute(for: node, in: root) {
            detach(leaf)
            replace(page, by: leaf)
            if root == page { root = leaf }
        } else {
            let branch = members(of: page)
            for member in branch.reversed() { detach(member) }
            for member in branch.dropFirst().sorted() { place(member) }
        }
        nodes[page] = nil
        if nodes[root]?.forwards == true, self[root].parent == nil { fill(root) }
        placeWaiting()
    }

    private subscript(page: PageID) -> Node {
        get { nodes[page, default: Node(forwards: false)] }
        _modify { yield &nodes[page, default: Node(forwards: false)] }
    }

    private func root(of page: PageID) -> PageID {
        var root = page
        while let parent = self[root].parent { root = parent }
        return root
    }

    /// `top` and all below it, level by level.
    func members(of top: PageID) -> [PageID] {
        var (members, index) = ([top], 0)
        while index < members.count {
            members += self[members[index]].children
            index += 1
        }
        return members
    }

    /// The most reliable member of the tree of `root` with the lowest rank; those without a rank do not count. The oldest
    /// wins a tie.
    private func best(in root: PageID, by rank: (Node) -> Int?) -> PageID? {
        members(of: root).compactMap { page in
            let node = self[page]
            return rank(node).map { (node.reliability.rawValue, $0, page) }
        }.min(by: <)?.2
    }

    private static func hasSlot(_ node: Node) -> Bool {
        node.forwards && node.children.count < BrowserDirector.childLimit
            && node.depth < BrowserDirector.depthLimit
    }

    /// A page with a free slot: near the root for a child that `forwards`, and far from it for one that does not.
    private func parent(in root: PageID, forChildThat forwards: Bool) -> PageID? {
        best(in: root) { SiteForest.hasSlot($0) ? (forwards ? $0.depth : -$0.depth) : nil }
    }

    private func substitute(for leaving: Node, in root: PageID) -> PageID? {
        func rank(_ node: Node) -> Int? {
            node.forwards && node.children.isEmpty ? (node.depth > leaving.depth ? 0 : 1) : nil
        }
        return roots.last.flatMap { best(in: $0, by: rank) } ?? best(in: root, by: rank)
    }

    private mutating func place(_ page: PageID) {
        let forwards = self[page].forwards
        if let parent = roots.last.flatMap({ parent(in: $0, forChildThat: forwards) }) {
            return attach(page, to: parent)
        }
        guard forwards else {
            self[page].waitingIndex = waiting.count
            return waiting.append(page)
        }
        let displaced = roots.last.flatMap { root in
            best(in: root) { !$0.forwards && $0.depth < BrowserDirector.depthLimit ? $0.depth : nil }
        }
        guard let displaced else { return roots.append(page) }
        replace(displaced, by: page)
        attach(displaced, to: page)
    }

    private mutating func placeWaiting() {
        while let page = waiting.last, let root = roots.last,
            let parent = parent(in: root, forChildThat: false)
        {
            removeWaiting(at: waiting.count - 1)
            attach(page, to: parent)
        }
    }

    private mutating func removeWaiting(at index: Int) {
        waiting.swapAt(index, waiting.count - 1)
        self[waiting[index]].waitingIndex = index
        self[waiting.removeLast()].waitingIndex = nil
    }

    /// Moves leaves of the last tree into the free slots of the tree of `root`. So a shrinking site needs fewer copies.
    private mutating func fill(_ root: PageID) {
        while let last = roots.last, last != root,
            let leaf = best(in: last, by: { $0.children.isEmpty ? ($0.forwards ? -$0.depth : 1) : nil }),
            let parent = parent(in: root, forChildThat: self[leaf].forwards)
        {
            detach(leaf)
            attach(leaf, to: parent)
        }
    }

    private mutating func attach(_ page: PageID, to parent: PageID) {
        let depth = self[parent].depth + 1
        self[parent].children.append(page)
        (self[page].parent, self[page].depth) = (parent, depth)
        moved.append(page)
    }

    /// Takes the leaf `page` out of its tree.
    private mutating func detach(_ page: PageID) {
        if let parent = self[page].parent {
            self[parent].children.removeAll { $0 == page }
        } else if let index = roots.lastIndex(of: page) {
            roots.remove(at: index)
        }
        (self[page].parent, self[page].depth) = (nil, 0)
        moved.append(page)
    }

    /// Gives the position and the children of `page` to `other`, which is in no tree.
    private mutating func replace(_ page: PageID, by other: PageID) {
        let node = self[page]
        if let parent = node.parent {
            self[parent].children.removeAll { $0 == page }
            attach(other, to: parent)
        } else if let index = roots.lastIndex(of: page) {
            roots[index] = other
        }
        self[page].children = []
        for child in node.children { attach(child, to: other) }
    }
}
