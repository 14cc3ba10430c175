import ClusterModel

extension UserName: Described { public static var schema: Schema { .text(pattern: "^[a-z0-9][a-z0-9._@-]{0,63}$") } }
extension TokenLabel: Described { public static var schema: Schema { .operatorName } }
extension UserRole: Described {}

extension UserStatus.Token: Described {
    public static var notes: [String: Note] { ["role": "Highest role that the token grants."] }
    public static var schemaName: String? { "UserToken" }
}
extension UserStatus: Described {
    public static var notes: [String: Note] {
        [
            "signsInWithHost": "Whether PAM on the node that handles the sign-in checks the password.",
            "tags": "Limits the role to VMs with one of these tags. Absent for no limit.",
        ]
    }
}
extension UserRequest: Described {
    public static var notes: [String: Note] {
        [
            "role": "Required for a new user.",
            "password": "8 to 256 characters. A new user requires a password or signsInWithHost.",
            "signsInWithHost": "Whether PAM on the node that handles the sign-in checks the password.",
            "tags": "Limits the role to VMs with one of these tags. An empty list removes the limit.",
            "needsSecondFactor": "If true, the user must set up two-factor authentication before doing anything else.",
        ]
    }
}
extension SecondFactorRequest: Described {
    public static var notes: [String: Note] { ["key": "TOTP key (RFC 6238), in Base32.", "code": "Current TOTP code for the key."] }
}
extension RecoveryWords: Described {
    public static var notes: [String: Note] {
        ["words": "One-time recovery codes. Each replaces a TOTP code once. They are returned only in this response."]
    }
}
extension OwnSecondFactorRequest: Described {
    public static var notes: [String: Note] {
        [
            "password": "Current password.",
            "present": "A code for the current TOTP key, or a recovery code. Absent if two-factor authentication is not set up yet.",
            "key": "TOTP key (RFC 6238), in Base32.", "code": "Current TOTP code for the key.",
        ]
    }
}
extension AccessTokenRequest: Described {
    public static var notes: [String: Note] {
        [
            "label": "Label that describes the purpose of the token.",
            "role": "Highest role that the token grants. Absent for the role of the user.",
            "lifetimeDays": .init(.integer(minimum: 1), "If absent, the token is valid until you revoke it."),
        ]
    }
}
extension AccessTokenReply: Described {
    public static var notes: [String: Note] {
        [
            "token": "API token for the Authorization: Bearer header on the web console port. It is returned only in this response.",
            "authority": "CA certificate for verifying the nodes, in PEM format.",
        ]
    }
}

extension SignInRequest: Described {
    public static var notes: [String: Note] { ["code": "Code from the user's authenticator app, or a recovery code."] }
}
extension ConsoleSession: Described {
    public static var notes: [String: Note] {
        [
            "cluster": "Absent on a standalone node.",
            "token": "Value for the Apus-Session header, which every request that makes a change must include.",
            "seesSomeMachines": "Whether the role is limited to VMs with specific tags.",
            "lacksSecondFactor": "Whether the user must set up two-factor authentication before doing anything else.",
        ]
    }
}
extension ConsoleDoor: Described {}
extension SessionPass: Described { public static var notes: [String: Note] { ["pass": "Valid once on that node, for one hour."] } }
extension ContinueSessionRequest: Described {}
extension ChangePasswordRequest: Described {
    public static var notes: [String: Note] { ["password": "Current password.", "new": "New password, 8 to 256 characters."] }
}
