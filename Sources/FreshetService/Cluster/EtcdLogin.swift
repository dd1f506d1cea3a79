internal import FreshetCore
internal import FreshetEngine
internal import FreshetNet

/// The user and password for an etcd with `auth enable`.
package struct EtcdLogin: Sendable {
    /// What the options give. Each text is empty where it is left out.
    package struct Given {
        /// `NAME`, or `NAME:PASSWORD` as etcdctl takes it.
        package var user = ""
        /// The password.
        package var password = ""
        /// The path of a file with the password.
        package var passwordFile = ""

        /// No option.
        package init() {}
    }

    let user: String
    let password: String

    /// The login in `given`, in `urlParts` (what stands before the `@` of each URL) and in `FRESHET_ETCD_PASSWORD`; `nil`
    /// without any. They must agree.
    init?(_ given: Given, urlParts: [Substring]) throws(ControlError) {
        let pairs =
            [EtcdLogin.split(given.user[...]) { String($0) }]
            + urlParts.map { EtcdLogin.split($0) { PercentText.plain($0) ?? String($0) } }
        let passwords = [given.password] + pairs.map(\.password)
        let password: String
        do { password = try Token.find("etcd-password", given: passwords, file: given.passwordFile) } catch {
            throw error.kind == .usage ? .usage(error.message) : .failure(error.message)
        }
        let users = Set(pairs.map(\.user)).subtracting([""])
        guard users.count <= 1 else { throw .usage("two different users are given for etcd; give one") }
        guard let user = users.first else {
            if password.isEmpty { return nil }
            throw .usage("the password for etcd needs a user; give --etcd-user NAME")
        }
        if password.isEmpty {
            throw .usage(
                "the etcd user '\(user)' needs a password; give --etcd-password-file or FRESHET_ETCD_PASSWORD"
            )
        }
        self.user = user
        self.password = password
    }

    private static func split(
        _ text: Substring, decode: (Substring) -> String
    ) -> (user: String, password: String) {
        (decode(text.prefix { $0 != ":" }), decode(text.drop { $0 != ":" }.dropFirst()))
    }
}
