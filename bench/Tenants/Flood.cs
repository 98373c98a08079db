using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;

namespace DEngine.Bench.Tenants;

/// <summary>
/// The noisy tenant, which runs in its own process. It sends puts and grants leases without pause, through the native client and over HTTP, where it ignores
/// Retry-After. It also opens connections and keeps them open. It runs until its standard input ends.
/// </summary>
internal static class Flood
{
    public const string Command = "tenants-flood", User = "noisy";

    private const int CallersPerFrontEnd = 128, Keys = 10_000;

    private static readonly string Value = new('x', 100);

    public static async Task<int> RunAsync(string endpoint, int connections)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{endpoint}") };
        using HttpResponseMessage login = await http.PostAsJsonAsync("/login", new { user = User, password = TenantsCommand.Password });
        string token = (string)(await login.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonObject>())!["token"]!;
        http.DefaultRequestHeaders.Authorization = new("Bearer", token);
        await using DEngineClient native = TenantsCommand.Connect(endpoint, User);
        List<Task> callers = [LeakAsync(endpoint, token, connections)];
        for (int i = 0; i < CallersPerFrontEnd; i++)
        {
            bool grants = i % 2 == 0;
            callers.Add(
                RepeatAsync(async () => _ = grants ? (await native.GrantLeaseAsync(TimeSpan.FromDays(1))).Id : await native.PutAsync(NextKey(), Value)));
            callers.Add(RepeatAsync(async () => (await (grants
                ? http.PostAsJsonAsync("/lease/grant", new { ttl_secs = 86_400 })
                : http.PostAsJsonAsync("/put", new { key = NextKey(), value = Value }))).Dispose()));
        }

        await await Task.WhenAny([.. callers, Task.Run(Console.In.ReadToEnd)]);
        return 0;
    }

    private static string NextKey() => $"{User}/{Random.Shared.Next(Keys)}";

    private static async Task RepeatAsync(Func<Task> call)
    {
        while (true)
        {
            try
            {
                await call();
            }
            catch (Exception error) when (error is DEngineException or HttpRequestException or TaskCanceledException)
            {
                await Task.Yield();
            }
        }
    }

    /// <summary>
    /// Opens connections and holds them. Once it has them all, it replaces the oldest one a hundred times per second, so it also takes every connection slot
    /// that the node frees.
    /// </summary>
    private static async Task LeakAsync(string endpoint, string token, int connections)
    {
        byte[] request = Encoding.ASCII.GetBytes($"GET /get?key={User}/0 HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n\r\n");
        for (Queue<Socket> held = new(); ;)
        {
            if (held.Count >= connections)
            {
                await Task.Delay(10);
                held.Dequeue().Dispose();
            }

            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            held.Enqueue(socket);
            try
            {
                await socket.ConnectAsync(IPEndPoint.Parse(endpoint));
                await socket.SendAsync(request);
            }
            catch (SocketException)
            {
                // The node has rejected the connection.
            }
        }
    }
}
