using static DEngine.Server.Tests.Access.Need;

namespace DEngine.Server.Tests.Access;

internal enum Need
{
    Nothing,
    Login,

    /// <summary>A permission on the request's key, or on the keys of its lease.</summary>
    Keys,
    Root,
}

/// <summary>
/// Every operation of every face, with what its caller needs. In a request, $KEY is an existing key, $LEASE its lease, $LED the name of an election that has a
/// leader, and $NEW a key or name that is not in use. What root may do is asked so that it changes little.
/// </summary>
internal static class Operations
{
    /// <summary>By path. A request that begins with a brace is a POST, and any other is the query of a GET.</summary>
    public static Dictionary<string, (Need Need, string Request)> Http { get; } = new(Server.Page.PageFiles.Paths.ToDictionary(path => path, _ => (Nothing, "")))
    {
        ["/metrics"] = (Nothing, ""),
        ["/healthz"] = (Nothing, ""),
        ["/readyz"] = (Nothing, ""),
        ["/primary"] = (Nothing, ""),
        ["/replica"] = (Nothing, ""),
        ["/lock"] = (Nothing, ""),
        ["/login"] = (Nothing, "{'user':'app','password':'secret:app'}"),
        ["/cluster"] = (Login, ""),
        ["/ui/members"] = (Nothing, ""),
        ["/ui/state"] = (Login, ""),
        ["/ui/token"] = (Login, ""),
        ["/ui/readable"] = (Login, ""),
        ["/ui/keys"] = (Login, "?prefix=$KEY"),
        ["/ui/leases"] = (Login, ""),
        ["/ui/locks"] = (Login, ""),
        ["/ui/history"] = (Keys, "?key=$KEY"),
        ["/put"] = (Keys, "{'key':'$KEY','value':'v'}"),
        ["/get"] = (Keys, "?key=$KEY"),
        ["/delete"] = (Keys, "{'prefix':'$KEY'}"),
        ["/cas"] = (Keys, "{'key':'$KEY','expected':'old','value':'v'}"),
        ["/scan"] = (Keys, "?prefix=$KEY"),
        ["/txn"] = (Keys, "{'failure':[{'txn':{'success':[{'delete':{'key':'$KEY'}}]}}]}"),
        ["/watch"] = (Keys, "?key=$KEY"),
        ["/lease"] = (Keys, "?id=$LEASE&keys=true"),
        ["/lease/grant"] = (Login, "{'ttl_secs':600}"),
        ["/lease/keepalive"] = (Keys, "{'id':'$LEASE'}"),
        ["/lease/revoke"] = (Keys, "{'id':'$LEASE'}"),
        ["/leases"] = (Root, ""),
        ["/compact"] = (Root, "{'revision':1}"),
        ["/defrag"] = (Root, "{}"),
        ["/snapshot"] = (Root, ""),
        ["/transfer"] = (Root, "{'node_id':1}"),
        ["/accept-loss"] = (Root, "{}"),
        ["/replace"] = (Root, "{'node_id':9}"),
        ["/upgrade"] = (Root, "{}"),
        ["/join"] = (Root, "{'node_id':1}"),
        ["/promote"] = (Root, "{'node_id':1}"),
        ["/remove"] = (Root, "{'node_id':1}"),
        ["/machines"] = (Root, ""),
        ["/machines/NAME/MESSAGE"] = (Root, "{}"),
        ["/machines/NAME/events"] = (Root, ""),
        ["/machines/show"] = (Root, "?name=none"),
        ["/machines/state"] = (Root, "?name=none"),
        ["/machines/log"] = (Root, "?name=none"),
        ["/machines/handlers"] = (Root, "?name=none"),
        ["/machines/skip-event"] = (Root, "{'name':'none','handler':'none','position':'1'}"),
        ["/machines/remove-handler"] = (Root, "{'name':'none','handler':'none'}"),
        ["/machines/raise"] = (Root, "{'name':'none'}"),
        ["/machines/skip"] = (Root, "{'name':'none','index':1}"),
        ["/machines/adopt"] = (Root, "{'name':'none','node_id':1}"),
    };

    /// <summary>By method, for gRPC and the gateway.</summary>
    public static Dictionary<string, (Need Need, string Request)> Grpc { get; } = new()
    {
        ["/etcdserverpb.KV/Range"] = (Keys, "{'key':'$KEY'}"),
        ["/etcdserverpb.KV/RangeStream"] = (Keys, "{'key':'$KEY'}"),
        ["/etcdserverpb.KV/Put"] = (Keys, "{'key':'$KEY'}"),
        ["/etcdserverpb.KV/DeleteRange"] = (Keys, "{'key':'$KEY'}"),
        ["/etcdserverpb.KV/Txn"] = (Keys, "{'compare':[{'key':'$KEY'}]}"),
        ["/etcdserverpb.KV/Compact"] = (Root, "{'revision':1}"),
        ["/etcdserverpb.Watch/Watch"] = (Keys, "{'create_request':{'key':'$KEY'}}"),
        ["/etcdserverpb.Lease/LeaseGrant"] = (Login, "{'TTL':600}"),
        ["/etcdserverpb.Lease/LeaseRevoke"] = (Keys, "{'ID':'$LEASE'}"),
        ["/etcdserverpb.Lease/LeaseKeepAlive"] = (Keys, "{'ID':'$LEASE'}"),
        ["/etcdserverpb.Lease/LeaseTimeToLive"] = (Keys, "{'ID':'$LEASE','keys':true}"),
        ["/etcdserverpb.Lease/LeaseLeases"] = (Root, "{}"),
        ["/v3lockpb.Lock/Lock"] = (Keys, "{'name':'$NEW'}"),
        ["/v3lockpb.Lock/Unlock"] = (Keys, "{'key':'$KEY'}"),
        ["/v3electionpb.Election/Campaign"] = (Keys, "{'name':'$NEW'}"),
        ["/v3electionpb.Election/Proclaim"] = (Keys, "{'leader':{'key':'$NEW'}}"),
        ["/v3electionpb.Election/Resign"] = (Keys, "{'leader':{'key':'$KEY'}}"),
        ["/v3electionpb.Election/Leader"] = (Keys, "{'name':'$LED'}"),
        ["/v3electionpb.Election/Observe"] = (Keys, "{'name':'$LED'}"),
        ["/etcdserverpb.Cluster/MemberList"] = (Nothing, "{}"),
        ["/etcdserverpb.Cluster/MemberAdd"] = (Root, "{}"),
        ["/etcdserverpb.Cluster/MemberRemove"] = (Root, "{'ID':9}"),
        ["/etcdserverpb.Cluster/MemberUpdate"] = (Root, "{'ID':9}"),
        ["/etcdserverpb.Cluster/MemberPromote"] = (Root, "{'ID':9}"),
        ["/etcdserverpb.Maintenance/Status"] = (Login, "{}"),
        ["/etcdserverpb.Maintenance/Alarm"] = (Root, "{'action':'DEACTIVATE'}"),
        ["/etcdserverpb.Maintenance/Defragment"] = (Root, "{}"),
        ["/etcdserverpb.Maintenance/Hash"] = (Root, "{}"),
        ["/etcdserverpb.Maintenance/HashKV"] = (Root, "{}"),
        ["/etcdserverpb.Maintenance/Snapshot"] = (Root, "{}"),
        ["/etcdserverpb.Maintenance/MoveLeader"] = (Root, "{}"),
        ["/etcdserverpb.Maintenance/Downgrade"] = (Root, "{}"),
        ["/etcdserverpb.Auth/Authenticate"] = (Nothing, "{'name':'app','password':'secret:app'}"),
        ["/etcdserverpb.Auth/AuthStatus"] = (Nothing, "{}"),
        ["/etcdserverpb.Auth/AuthEnable"] = (Root, "{}"),
        ["/etcdserverpb.Auth/AuthDisable"] = (Root, "{}"),
        ["/etcdserverpb.Auth/UserAdd"] = (Root, "{'name':'$NEW','options':{'no_password':true}}"),
        ["/etcdserverpb.Auth/UserGet"] = (Root, "{'name':'root'}"),
        ["/etcdserverpb.Auth/UserList"] = (Root, "{}"),
        ["/etcdserverpb.Auth/UserDelete"] = (Root, "{'name':'none'}"),
        ["/etcdserverpb.Auth/UserChangePassword"] = (Root, "{'name':'app'}"),
        ["/etcdserverpb.Auth/UserGrantRole"] = (Root, "{'user':'root','role':'app'}"),
        ["/etcdserverpb.Auth/UserRevokeRole"] = (Root, "{'name':'root','role':'app'}"),
        ["/etcdserverpb.Auth/RoleAdd"] = (Root, "{'name':'$NEW'}"),
        ["/etcdserverpb.Auth/RoleGet"] = (Root, "{'role':'root'}"),
        ["/etcdserverpb.Auth/RoleList"] = (Root, "{}"),
        ["/etcdserverpb.Auth/RoleDelete"] = (Root, "{'role':'none'}"),
        ["/etcdserverpb.Auth/RoleGrantPermission"] = (Root, "{'name':'app','perm':{'key':'$NEW'}}"),
        ["/etcdserverpb.Auth/RoleRevokePermission"] = (Root, "{'role':'app','key':'$NEW'}"),
        ["/d_engine.client.RaftClientService/HandleClientWrite"] = (Keys, "{'command':{'insert':{'key':'$KEY'}}}"),
        ["/d_engine.client.RaftClientService/HandleClientRead"] = (Keys, "{'keys':['$KEY']}"),
        ["/d_engine.client.RaftClientService/HandleClientScan"] = (Keys, "{'prefix':'$KEY'}"),
        ["/d_engine.client.RaftClientService/Watch"] = (Keys, "{'key':'$LED','prefix':true}"),
        ["/d_engine.client.RaftClientService/WatchMembership"] = (Nothing, "{}"),
        ["/d_engine.server.cluster.ClusterManagementService/GetClusterMetadata"] = (Nothing, "{}"),
        ["/d_engine.server.cluster.ClusterManagementService/DiscoverLeader"] = (Nothing, "{}"),
        ["/grpc.health.v1.Health/Check"] = (Nothing, "{}"),
        ["/grpc.health.v1.Health/Watch"] = (Nothing, "{}"),
        ["/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"] = (Nothing, "{'list_services':''}"),
        ["/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"] = (Nothing, "{'list_services':''}"),
    };

    /// <summary>By the request on the wire. A call gets a client, $KEY and $LEASE.</summary>
    public static Dictionary<string, (Need Need, Func<IKeyValueClient, string, long, Task> Call)> Native { get; } = new()
    {
        ["OnClientGet"] = (Keys, async (client, key, _) => await client.GetAsync(key)),
        ["OnClientScan"] = (Keys, async (client, key, _) => await client.ScanAsync(key)),
        ["OnWatch"] = (Keys, async (client, key, _) => await client.WatchAsync(key, new KeyWatchOptions { WithProgress = true }).FirstAsync()),
        ["KeyValueOperation.Put"] = (Keys, async (client, key, _) => await client.PutAsync(key, "v")),
        ["KeyValueOperation.Delete"] = (Keys, async (client, key, _) => await client.DeleteAsync(key)),
        ["KeyValueOperation.CompareAndSwap"] = (Keys, async (client, key, _) => await client.CompareAndSwapAsync(key, "old", "v")),
        ["StoreCommand.Transact"] = (Keys, async (client, key, _) => await client.CommitAsync(Txn.Do(Txn.Delete(key)))),
        ["StoreCommand.Grant"] = (Login, async (client, _, _) => await client.GrantLeaseAsync(TimeSpan.FromMinutes(10))),
        ["StoreCommand.Renew"] = (Keys, async (client, _, lease) => await client.RenewLeaseAsync(lease)),
        ["StoreCommand.Revoke"] = (Keys, async (client, _, lease) => await client.RevokeLeaseAsync(lease)),
        ["StoreCommand.Compact"] = (Root, async (client, _, _) => await client.CompactAsync(1)),
        ["StoreQuery.Ranges"] = (Keys, async (client, key, _) => await client.GetRangeAsync(KeyRange.Prefix(key))),
        ["StoreQuery.Scan"] = (Keys, async (client, key, _) => await client.ScanAsync(key)),
        ["StoreQuery.Evaluate"] = (Keys, async (client, key, _) => await client.CommitAsync(Txn.If(Txn.Absent(key)).Then(Txn.Get("own/")))),
        ["StoreQuery.Lease"] = (Keys, async (client, _, lease) => await client.GetLeaseAsync(lease, withKeys: true)),
        ["StoreQuery.Leases"] = (Root, async (client, _, _) => await client.ListLeasesAsync().FirstAsync()),
        ["StoreQuery.Users"] = (Root, (client, _, _) => client.Auth.ListUsersAsync()),
        ["AccessAction.Enable"] = (Root, (client, _, _) => client.Auth.EnableAsync()),
        ["AccessAction.Disable"] = (Root, (client, _, _) => client.Auth.DisableAsync()),
        ["AccessAction.AddUser"] = (Root, (client, key, _) => client.Auth.AddUserAsync(key, password: null)),
        ["AccessAction.DeleteUser"] = (Root, (client, _, _) => client.Auth.DeleteUserAsync("none")),
        ["AccessAction.ChangePassword"] = (Root, (client, _, _) => client.Auth.ChangePasswordAsync("none", password: null)),
        ["AccessAction.GrantRole"] = (Root, (client, _, _) => client.Auth.GrantRoleAsync("root", "app")),
        ["AccessAction.RevokeRole"] = (Root, (client, _, _) => client.Auth.RevokeRoleAsync("root", "app")),
        ["AccessAction.AddRole"] = (Root, (client, key, _) => client.Auth.AddRoleAsync(key)),
        ["AccessAction.DeleteRole"] = (Root, (client, _, _) => client.Auth.DeleteRoleAsync("none")),
        ["AccessAction.GrantPermission"] = (Root, (client, key, _) => client.Auth.GrantPermissionAsync("app", key, KeyAccess.Read)),
        ["AccessAction.RevokePermission"] = (Root, (client, key, _) => client.Auth.RevokePermissionAsync("app", key)),
        ["AccessAction.GrantServicePermission"] = (Root, (client, _, _) => client.Auth.GrantServicePermissionAsync("app", "none", ServiceAccess.Events)),
        ["AccessAction.RevokeServicePermission"] = (Root, (client, _, _) => client.Auth.RevokeServicePermissionAsync("app", "none")),
    };

    /// <summary>What carries the requests above, logs in, steers an open watch or finds the members; and the leader's own command, which no client sends.</summary>
    public static string[] NativeWithoutCall { get; } =
        ["OnClientCommand", "OnQuery", "OnLogin", "OnWatchCredit", "OnWatchCancel", "OnClientWatchMembers", "StoreCommand.Maintain"];
}
