import ClusterModel

extension UserName: Described { public static var schema: Schema { .text(pattern: "^[a-z0-9][a-z0-9._@-]{0,63}$") } }
extension TokenLabel: Described { public static var schema: Schema { .operatorName } }
extension UserRole: Described {}
extension UserStatus.Token: Described { public static var schemaName: String? { "UserToken" } }
extension AccessTokenRequest: Described { public static var notes: [String: Note] { ["lifetimeDays": .init(.integer(minimum: 1))] } }
