using System.Text.Json;
using DEngine.Configuration;
using DEngine.Etcd;
using DEngine.Etcd.Gateway;
using DEngine.Etcd.Serving;
using DEngine.Server.Http;
using DEngine.Server.Tests.Processes;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Server.Tests.Access;

/// <summary>
/// Tries each of <see cref="Operations"/> without credentials, with wrong ones, with a narrow role on its own key and on another, and as root.
/// </summary>
public sealed class AccessTableTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private const string Done = "done", Failed = "failed for another reason", Wrong = "wrong";

    private static int _attempts;

    private readonly List<string> _errors = [];

    private IKeyValueClient Store => node.Engine.Client;

    [Fact]
    public async Task Every_HTTP_route_admits_only_authorized_callers()
    {
        using NodeHandle handle = new();
        DEngineOptions options = new();
        Assert.Equal(Routes.Api(handle, HttpRequestLimits.Of(options), options.ReadConsistency).Keys.Order(), Operations.Http.Keys.Order());
        foreach ((string path, (Need need, string template)) in Operations.Http)
        {
            await CheckEachCallerAsync(path, need, template, async attempt =>
            {
                string request = attempt.Fill(template, key => key);
                string? token = attempt.Token is null ? null : $"Bearer {attempt.Token}";
                (int status, string line) =
                    await (request.StartsWith('{') ? node.SendAsync(path, request, token) : node.SendAsync(path + request, null, token));
                return status switch
                {
                    200 => Done,
                    401 when line.Contains(ErrorCodes.Unauthenticated, StringComparison.Ordinal) => ErrorCodes.Unauthenticated,
                    403 when line.Contains(ErrorCodes.PermissionDenied, StringComparison.Ordinal) => ErrorCodes.PermissionDenied,
                    404 when path.StartsWith("/machines/NAME/", StringComparison.Ordinal) => Failed,

                    // The standalone server has no database.
                    400 or 404 when path is "/ui/replica" or "/ui/query" && line.Contains(ErrorCodes.NotFound, StringComparison.Ordinal) => Done,
                    409 when line.Contains(ErrorCodes.TimeUnavailable, StringComparison.Ordinal) => Done,
                    400 or 409 or 501 or 503 => Failed,
                    _ => line,
                };
            });
        }

        AssertNoErrors();
    }

    [Fact]
    public async Task Every_gRPC_method_admits_only_authorized_callers()
    {
        using NodeHandle handle = new();
        EtcdNode idle = new(handle, HttpRequestLimits.Of(new DEngineOptions()), NullLoggerFactory.Instance);
        using GrpcMethods served = new(idle, new EtcdServices(idle));
        Assert.Equal(served.DataSources.SelectMany(source => source.Endpoints).Select(method => ((RouteEndpoint)method).RoutePattern.RawText!).Order(),
            Operations.Grpc.Keys.Order());
        foreach ((string method, (Need need, string template)) in Operations.Grpc)
        {
            await CheckEachCallerAsync(method, need, template, async attempt =>
            {
                using var call = await node.OpenAsync(method, attempt.Fill(template, JsonCalls.Base64), attempt.Token);

                // This watch sends headers when it has begun, and then waits for a change.
                if (method.EndsWith("RaftClientService/Watch", StringComparison.Ordinal))
                {
                    await ((Task)call.ResponseHeadersAsync)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                    await Store.PutAsync($"{attempt.Key}-led/2", "v");
                }

                (int code, string text) = await call.NextAsync();
                return EtcdOutcome(attempt, code, text);
            });
        }

        AssertNoErrors();
    }

    [Fact]
    public async Task Every_gateway_path_admits_only_authorized_callers()
    {
        foreach ((string path, string method) in GatewayPaths.All.Where(route => route.Path.StartsWith("/v3/", StringComparison.Ordinal)))
        {
            (Need need, string template) = Operations.Grpc[method];
            await CheckEachCallerAsync(path, need, template, async attempt =>
            {
                (int status, string line) = await node.SendAsync(path, attempt.Fill(template, JsonCalls.Base64), attempt.Token);
                if (status == 200) return EtcdOutcome(attempt, 0, line);
                JsonElement error = JsonElement.Parse(line);
                if (error.GetProperty("error") is { ValueKind: JsonValueKind.Object } ofStream) error = ofStream;
                return EtcdOutcome(attempt, error.GetProperty("code").GetInt32(), error.GetProperty("message").GetString()!);
            });
        }

        foreach (string path in (string[])["/version", "/health", "/livez"]) Assert.Equal(200, (await node.SendAsync(path, null, token: null)).Status);
        AssertNoErrors();
    }

    [Fact]
    public async Task Every_native_request_admits_only_authorized_callers()
    {
        Assert.Equal(NativeRequests().Order(), Operations.Native.Keys.Concat(Operations.NativeWithoutCall).Order());
        await SecuredNode.AddUserAsync(Store.Auth, Wrong, new KeyPermission(KeyRange.All, KeyAccess.ReadWrite));
        await using DEngineClient none = Connect(null, null), wrong = Connect(Wrong, "guess");
        await using DEngineClient app = Connect("app", SecuredNode.PasswordOf("app")), root = Connect("root", SecuredNode.PasswordOf("root"));
        foreach ((string name, (Need need, Func<IKeyValueClient, string, long, Task> call)) in Operations.Native)
        {
            await CheckEachCallerAsync(name, need, "$KEY", async attempt =>
            {
                Exception? error = await Record.ExceptionAsync(
                    () => call(attempt.User switch { null => none, Wrong => wrong, "app" => app, _ => root }, attempt.Key, attempt.Lease));
                return error switch
                {
                    null or TimeUnavailableException => Done,
                    InvalidRequestException => Failed,
                    DEngineException rejection => rejection.Code,
                    _ => error.ToString(),
                };
            });
        }

        AssertNoErrors();
    }

    private static IEnumerable<string> NativeRequests()
    {
        Type[] types = typeof(KeyRange).Assembly.GetTypes();
        return
        [
            .. types.Where(type => type.Name is "IClientRequestHandler" or "IStoreRequestHandler")
                .SelectMany(type => type.GetMethods()).Select(method => method.Name),
            .. types.Where(type => type.BaseType?.Name is "StoreCommand" or "StoreQuery").Select(type => $"{type.BaseType!.Name}.{type.Name}"),
            .. types.Where(type => type.Name is "KeyValueOperation" or "AccessAction")
                .SelectMany(type => Enum.GetNames(type).Select(name => $"{type.Name}.{name}")),
        ];
    }

    /// <summary>etcd has one error for a missing token and another for a wrong one. It rejects a watch in a response message.</summary>
    private static string EtcdOutcome(Attempt attempt, int code, string text)
    {
        bool Is(int number, string name, string reason) =>
            (code, text) == (number, $"etcdserver: {reason}")
                || text.Contains($"rpc error: code = {name} desc = etcdserver: {reason}", StringComparison.Ordinal);

        return (attempt.Token is null ? Is(3, "InvalidArgument", "user name is empty") : Is(16, "Unauthenticated", "invalid auth token"))
            ? ErrorCodes.Unauthenticated
            : Is(7, "PermissionDenied", "permission denied") ? ErrorCodes.PermissionDenied
            : code == 0 && !text.Contains("\"canceled\"", StringComparison.Ordinal) && !text.Contains("\"error\"", StringComparison.Ordinal) ? Done
            : code is 3 or 5 or 9 or 11 or 12 && !text.Contains("user name is empty", StringComparison.Ordinal) ? Failed
            : $"{code} {text}";
    }

    private void AssertNoErrors() => Assert.True(_errors.Count == 0, string.Join('\n', _errors));

    private DEngineClient Connect(string? user, string? password) =>
        new(new DEngineClientOptions { Endpoints = [node.Address], RequestTimeout = RealCluster.WaitLimit, User = user, Password = password });

    private async Task CheckEachCallerAsync(string operation, Need need, string template, Func<Attempt, Task<string>> ask)
    {
        foreach ((string? user, string prefix) in ((string?, string)[])
        [
            (null, "own/"), (Wrong, "own/"), ("app", "own/"), ("app", "other/"), ("root", "other/"),
        ])
        {
            string expected = (user, need) switch
            {
                (_, Need.Nothing) => Done,
                (null or Wrong, _) => ErrorCodes.Unauthenticated,
                ("app", Need.Root) => ErrorCodes.PermissionDenied,
                ("app", Need.Keys) when prefix != "own/" => ErrorCodes.PermissionDenied,
                _ => Done,
            };
            Attempt attempt = await PrepareAsync(user, $"{prefix}{Interlocked.Increment(ref _attempts):D5}", template);
            (long?, long) before = await StateAsync(attempt.Key);
            string outcome = await ask(attempt);
            if (outcome == Failed && need is Need.Nothing or Need.Root) outcome = Done;
            if (outcome != expected) _errors.Add($"{operation} by {user ?? "no user"} on {prefix}: expected {expected}, found {outcome}");
            if (expected != Done && before != await StateAsync(attempt.Key)) _errors.Add($"{operation} by {user ?? "no user"} has changed something");
            if (!(await Store.Auth.GetStatusAsync()).IsEnabled) await Store.Auth.EnableAsync();
        }
    }

    private async Task<Attempt> PrepareAsync(string? user, string key, string template)
    {
        long lease = 0;
        if (template.Replace("$NEW", "", StringComparison.Ordinal).Contains('$', StringComparison.Ordinal))
        {
            lease = (await Store.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
            await Store.CommitAsync(Txn.Do(Txn.Put(key, "old"u8.ToArray(), new PutOptions { Lease = lease }), Txn.Put($"{key}-led/1", "leader")));
        }

        // The wrong token is root's with one letter changed.
        string? token = user is null ? null : await node.TokenOfAsync(user == Wrong ? "root" : user);
        if (user == Wrong) token = $"{token![..^8]}{(token[^8] == 'A' ? 'B' : 'A')}{token[^7..]}";
        return new Attempt(user, token, key, lease);
    }

    private async Task<(long? Key, long Users)> StateAsync(string key) => ((await Store.GetAsync(key))?.Revision, (await Store.Auth.GetStatusAsync()).Revision);

    private sealed record Attempt(string? User, string? Token, string Key, long Lease)
    {
        public string Fill(string template, Func<string, string> encode) => new System.Text.StringBuilder(template)
            .Replace("$KEY", encode(Key)).Replace("$LEASE", $"{Lease}").Replace("$LED", encode($"{Key}-led")).Replace("$NEW", encode($"{Key}-new")).ToString();
    }
}
