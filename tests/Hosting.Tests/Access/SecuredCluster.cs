using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;

namespace DEngine.Hosting.Tests.Access;

/// <summary>Sets a cluster up with root and the user app, whose role may do anything under own/, read under read/, and write under write/.</summary>
internal static class SecuredCluster
{
    public const string Origin = "192.0.2.1";

    public static async Task<EngineCluster> StartAsync(int nodes, Action<DEngineOptions>? configure = null)
    {
        EngineCluster cluster = await EngineCluster.StartAsync(nodes, configure);
        await SecureAsync(cluster.Any);
        return cluster;
    }

    public static async Task SecureAsync(EmbeddedEngine engine)
    {
        StoreAuth auth = engine.Client.Auth;
        auth.Iterations = 1;
        await auth.AddUserAsync("root", PasswordOf("root"));
        await auth.GrantRoleAsync("root", "root");
        await auth.AddRoleAsync("narrow");
        await auth.GrantPermissionAsync("narrow", KeyRange.Prefix("own/"), KeyAccess.ReadWrite);
        await auth.GrantPermissionAsync("narrow", KeyRange.Prefix("read/"), KeyAccess.Read);
        await auth.GrantPermissionAsync("narrow", KeyRange.Prefix("write/"), KeyAccess.Write);
        await auth.AddUserAsync("app", PasswordOf("app"));
        await auth.GrantRoleAsync("app", "narrow");
        await auth.EnableAsync();
    }

    public static string PasswordOf(string user) => $"secret of {user}";

    public static DEngineClient Connect(this EngineCluster cluster, string? user, int node = 1, string? password = null) => new(new DEngineClientOptions
    {
        Endpoints = [cluster.EndpointOf(node)],
        DiscoversMembers = false,
        RequestTimeout = EngineCluster.WaitLimit,
        SilenceTimeout = EngineCluster.WaitLimit,
        User = user,
        Password = user is null ? null : password ?? PasswordOf(user),
    });

    public static Task<string> TokenOfAsync(this EmbeddedEngine engine, string user, string? password = null, string origin = Origin) =>
        engine.Parts.Authentication.IssueTokenAsync(user, password ?? PasswordOf(user), origin, CancellationToken.None);

    /// <summary>The client that the HTTP and gRPC front ends use for a caller with this token.</summary>
    public static IKeyValueClient ClientWith(this EmbeddedEngine engine, string? token) => engine.Parts.Store.ClientFor(Caller.From(Origin, token));

    /// <summary>Runs a request and returns "ok" or the error's code.</summary>
    public static async Task<string> OutcomeOfAsync(Func<Task> request)
    {
        try
        {
            await request();
            return "ok";
        }
        catch (DEngineException error)
        {
            return error.Code;
        }
    }
}
