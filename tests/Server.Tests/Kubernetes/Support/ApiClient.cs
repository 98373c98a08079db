using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>
/// Sends the administrator's requests to one API server. None is retried, so a test sees every failure.
/// A rejected request throws <see cref="HttpRequestException"/>.
/// </summary>
internal sealed class ApiClient : IDisposable
{
    private readonly HttpClient _http;

    public ApiClient(Credentials credentials, string url)
    {
        _http = credentials.Connect(url);
        _http.DefaultRequestHeaders.Authorization = new("Bearer", credentials.Token);
    }

    public static async Task AssertRejectedAsync(HttpStatusCode status, Task request) =>
        Assert.Equal(status, (await Assert.ThrowsAsync<HttpRequestException>(() => request)).StatusCode);

    public Task<JsonNode> GetAsync(string path) => CallAsync(HttpMethod.Get, path);

    public Task<JsonNode> CreateAsync(string collection, JsonNode item) => CallAsync(HttpMethod.Post, collection, item.ToJsonString());

    public Task<JsonNode> UpdateAsync(string collection, JsonNode item) => CallAsync(HttpMethod.Put, $"{collection}/{item.Name()}", item.ToJsonString());

    public Task<JsonNode> PatchAsync(string path, JsonNode patch) => CallAsync(HttpMethod.Patch, path, patch.ToJsonString(), "application/merge-patch+json");

    /// <summary>Creates an object under the name by which <c>kubectl apply</c> owns its fields.</summary>
    public Task<JsonNode> ApplyAsync(string collection, string yaml) =>
        CallAsync(HttpMethod.Post, $"{collection}?fieldManager=kubectl-client-side-apply", yaml, "application/yaml");

    public Task<JsonNode> DeleteAsync(string path) => CallAsync(HttpMethod.Delete, path);

    public async Task<HttpStatusCode> StatusOfAsync(string path)
    {
        using HttpResponseMessage response = await _http.GetAsync(new Uri(path, UriKind.Relative));
        return response.StatusCode;
    }

    /// <summary>The current version of the store. Events have no watch cache, so their list carries it.</summary>
    public async Task<long> VersionAsync() => (await GetAsync($"{Objects.Events}?limit=1")).Version();

    /// <summary>The changes after a version.</summary>
    public async Task<ObjectWatch> WatchAsync(string collection, long version) =>
        new(await _http.GetStreamAsync(new Uri($"{collection}?watch=true&resourceVersion={version}", UriKind.Relative)));

    /// <summary>The sum of a metric's series that have all these labels.</summary>
    public async Task<double> MetricAsync(string name, params string[] labels) =>
        (await _http.GetStringAsync(new Uri("/metrics", UriKind.Relative))).Split('\n')
            .Where(line => line.Split('{', ' ')[0] == name && labels.All(label => line.Contains(label, StringComparison.Ordinal)))
            .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));

    /// <summary>How often watch caches have been filled. Each time reads all objects of a kind, and ends the watches of that kind.</summary>
    public Task<double> CacheFillsAsync(params string[] labels) => MetricAsync("apiserver_watch_cache_initializations_total", labels);

    public void Dispose() => _http.Dispose();

    private async Task<JsonNode> CallAsync(HttpMethod method, string path, string? body = null, string mediaType = "application/json")
    {
        using HttpRequestMessage request = new(method, path);
        if (body is not null) request.Content = new StringContent(body, Encoding.UTF8, mediaType);
        using HttpResponseMessage response = await _http.SendAsync(request);
        return response.IsSuccessStatusCode
            ? JsonNode.Parse(await response.Content.ReadAsByteArrayAsync())!
            : throw new HttpRequestException($"{method} {path}: {await response.Content.ReadAsStringAsync()}", inner: null, response.StatusCode);
    }
}
