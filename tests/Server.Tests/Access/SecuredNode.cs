using System.Text;
using System.Text.Json;
using DEngine.Server.Tests.Processes;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Access;

/// <summary>
/// One embedded node with every API and with authentication enabled. Its users are root and app, which may write own/ and write/, and read own/.
/// </summary>
public sealed class SecuredNode : IAsyncLifetime
{
    private EmbeddedTestCluster _cluster = null!;

    internal EmbeddedEngine Engine => _cluster[1];

    internal string Address => _cluster.Endpoints[0];

    internal HttpClient Http { get; private set; } = null!;

    internal GrpcChannel Channel { get; private set; } = null!;

    internal static string PasswordOf(string user) => $"secret:{user}";

    internal static async Task SecureAsync(StoreAuth auth)
    {
        auth.Iterations = 1;
        await AddUserAsync(auth, "root");
        await AddUserAsync(auth, "app", new KeyPermission(KeyRange.Prefix("own/"), KeyAccess.ReadWrite),
            new KeyPermission(KeyRange.Prefix("write/"), KeyAccess.Write));
        await auth.EnableAsync();
    }

    /// <summary>Adds a user, and a role of the same name.</summary>
    internal static async Task AddUserAsync(StoreAuth auth, string name, params KeyPermission[] permissions)
    {
        await auth.AddUserAsync(name, PasswordOf(name));
        await auth.AddRoleAsync(name);
        await auth.GrantRoleAsync(name, name);
        foreach (KeyPermission permission in permissions) await auth.GrantPermissionAsync(name, permission.Keys, permission.Access);
    }

    public async Task InitializeAsync()
    {
        _cluster = await LoggedCluster.StartAsync(1, new EngineServices().WithEtcdApi());
        Http = new HttpClient(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 }) { BaseAddress = new Uri($"http://{Address}") };
        Channel = GrpcChannel.ForAddress($"http://{Address}", new GrpcChannelOptions { HttpHandler = new SocketsHttpHandler { UseProxy = false } });
        await SecureAsync(Engine.Client.Auth);
    }

    public async Task DisposeAsync()
    {
        Http.Dispose();
        Channel.Dispose();
        await _cluster.DisposeAsync();
    }

    internal async Task<string> TokenOfAsync(string user)
    {
        using HttpResponseMessage response = await Http.PostAsJsonAsync("/login", new { user, password = PasswordOf(user) });
        return (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token").GetString()!;
    }

    /// <summary>Sends a POST of JSON that is written with single quotes, or a GET if there is no body.</summary>
    /// <returns>The status, and the first line of the response.</returns>
    internal async Task<(int Status, string Line)> SendAsync(string path, string? json, string? token)
    {
        using HttpRequestMessage request = new(json is null ? HttpMethod.Get : HttpMethod.Post, new Uri(path, UriKind.Relative));
        if (json is not null) request.Content = new StringContent(json.Replace('\'', '"'), Encoding.UTF8);
        if (token is not null) request.Headers.TryAddWithoutValidation("Authorization", token);
        using HttpResponseMessage response = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using StreamReader lines = new(await response.Content.ReadAsStreamAsync());
        return ((int)response.StatusCode, await lines.ReadLineAsync().WaitAsync(RealCluster.WaitLimit) ?? "");
    }
}
