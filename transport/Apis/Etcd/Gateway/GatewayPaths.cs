using Grpc.Core;

namespace DEngine.Etcd.Gateway;

/// <summary>Maps each path of the gateway to its gRPC method.</summary>
internal static class GatewayPaths
{
    /// <summary>The accepted path prefixes. Clients of etcd 3.3 and 3.2 use the last two.</summary>
    private static readonly string[] Prefixes = ["/v3/", "/v3beta/", "/v3alpha/"];

    private static readonly (string Service, (string Path, string Method)[] Routes)[] Services =
    [
        ("etcdserverpb.KV", [("kv/range", "Range"), ("kv/put", "Put"), ("kv/deleterange", "DeleteRange"), ("kv/txn", "Txn"), ("kv/compaction", "Compact")]),
        ("etcdserverpb.Watch", [("watch", "Watch")]),
        ("etcdserverpb.Lease",
        [
            ("lease/grant", "LeaseGrant"), ("lease/keepalive", "LeaseKeepAlive"),
            ("lease/revoke", "LeaseRevoke"), ("lease/timetolive", "LeaseTimeToLive"), ("lease/leases", "LeaseLeases"),
            ("kv/lease/revoke", "LeaseRevoke"), ("kv/lease/timetolive", "LeaseTimeToLive"), ("kv/lease/leases", "LeaseLeases"),
        ]),
        ("v3lockpb.Lock", [("lock/lock", "Lock"), ("lock/unlock", "Unlock")]),
        ("v3electionpb.Election",
        [
            ("election/campaign", "Campaign"), ("election/proclaim", "Proclaim"), ("election/leader", "Leader"), ("election/observe", "Observe"),
            ("election/resign", "Resign"),
        ]),
        ("etcdserverpb.Cluster",
        [
            ("cluster/member/list", "MemberList"), ("cluster/member/add", "MemberAdd"), ("cluster/member/remove", "MemberRemove"),
            ("cluster/member/update", "MemberUpdate"), ("cluster/member/promote", "MemberPromote"),
        ]),
        ("etcdserverpb.Maintenance",
        [
            ("maintenance/status", "Status"), ("maintenance/alarm", "Alarm"), ("maintenance/defragment", "Defragment"), ("maintenance/hash", "Hash"),
            ("maintenance/hashkv", "HashKV"), ("maintenance/snapshot", "Snapshot"), ("maintenance/transfer-leadership", "MoveLeader"),
            ("maintenance/downgrade", "Downgrade"),
        ]),
        ("etcdserverpb.Auth",
        [
            ("auth/enable", "AuthEnable"), ("auth/disable", "AuthDisable"), ("auth/status", "AuthStatus"), ("auth/authenticate", "Authenticate"),
            ("auth/user/add", "UserAdd"), ("auth/user/get", "UserGet"), ("auth/user/list", "UserList"), ("auth/user/delete", "UserDelete"),
            ("auth/user/changepw", "UserChangePassword"), ("auth/user/grant", "UserGrantRole"), ("auth/user/revoke", "UserRevokeRole"),
            ("auth/role/add", "RoleAdd"), ("auth/role/get", "RoleGet"), ("auth/role/list", "RoleList"), ("auth/role/delete", "RoleDelete"),
            ("auth/role/grant", "RoleGrantPermission"), ("auth/role/revoke", "RoleRevokePermission"),
        ]),
    ];

    /// <summary>Every full path, with the full name of its method.</summary>
    public static IEnumerable<(string Path, string Method)> All =>
        from prefix in Prefixes
        from service in Services
        from route in service.Routes
        select (prefix + route.Path, $"/{service.Service}/{route.Method}");

    /// <summary>
    /// Returns whether a call holds its connection while it waits for other clients. Keepalives are excluded, so that watches cannot crowd them out.
    /// </summary>
    public static bool IsLongWaiting(IMethod method) => method.Name is "Watch" or "Observe" or "Lock" or "Campaign";
}
