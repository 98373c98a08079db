using System.Text;
using System.Text.Json;
using DEngine.Server.Tests.Http;

namespace DEngine.Server.Tests.Etcd.Admin;

/// <summary>A client for a node's JSON gateway. JSON is written with single quotes.</summary>
internal sealed class GatewayClient(string address) : IDisposable
{
    public static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(60);

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{address}"), Timeout = WaitLimit };

    public static Task<EmbeddedTestCluster> StartClusterAsync(int nodes) => SteadyCluster.StartAsync(nodes, new EngineServices().WithEtcdApi());

    public async Task<CallResponse> GetAsync(string path)
    {
        using HttpResponseMessage response = await Http.GetAsync(new Uri(path, UriKind.Relative));
        return await CallResponse.Of(response);
    }

    public async Task<CallResponse> PostAsync(string path, string json = "")
    {
        using HttpResponseMessage response = await OpenAsync(path, json);
        return await CallResponse.Of(response);
    }

    /// <summary>Makes a call that must succeed, and returns its response.</summary>
    public async Task<JsonElement> CallAsync(string path, string json = "")
    {
        CallResponse response = await PostAsync($"/v3/{path}", json);
        Assert.True(response.Code == 200, response.Body);
        return JsonSerializer.Deserialize<JsonElement>(response.Body);
    }

    /// <summary>The text of a call's error.</summary>
    public async Task<string> RejectionAsync(string path, string json) => (await PostAsync($"/v3/{path}", json)).Field("error").GetString()!;

    /// <summary>Sends a request, and completes when the response headers arrive.</summary>
    public async Task<HttpResponseMessage> OpenAsync(string path, string json)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, path) { Content = new ByteArrayContent(Encoding.UTF8.GetBytes(json.Replace('\'', '"'))) };
        return await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    public void Dispose() => Http.Dispose();
}
