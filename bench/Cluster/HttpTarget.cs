using System.Net;
using System.Text;

namespace DEngine.Bench.Cluster;

/// <summary>Generates load over HTTP, with a persistent connection for each worker. Workers are assigned to the nodes round-robin.</summary>
internal sealed class HttpTarget(IReadOnlyList<string> endpoints) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };

    public Keys Keys { get; init; } = Keys.Default;

    public Request Put(int worker)
    {
        var uri = new Uri($"http://{endpoints[worker % endpoints.Count]}/put");
        return async key =>
        {
            using var body = new ByteArrayContent(Encoding.UTF8.GetBytes($"{{\"key\":\"{Keys.Texts[key]}\",\"value\":\"{Keys.ValueText}\"}}"));
            using HttpResponseMessage response = await _http.PostAsync(uri, body);
            response.EnsureSuccessStatusCode();
        };
    }

    public Request Get(int worker)
    {
        string prefix = $"http://{endpoints[worker % endpoints.Count]}/get?consistency=linearizable&key=";
        return async key =>
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri(prefix + Keys.Texts[key]));
            if (response.StatusCode == HttpStatusCode.NotFound) Keys.CheckRead(null);
            else response.EnsureSuccessStatusCode();
        };
    }

    public void Dispose() => _http.Dispose();
}
