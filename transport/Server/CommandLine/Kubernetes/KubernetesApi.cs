using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;

namespace DEngine.Server.CommandLine.Kubernetes;

/// <summary>
/// A client for the Kubernetes API server. It acts as the service account of the pod that this process runs in, within that pod's namespace. A rejected request
/// throws <see cref="HttpRequestException"/>.
/// </summary>
internal sealed class KubernetesApi : IDisposable
{
    private const string Account = "/var/run/secrets/kubernetes.io/serviceaccount";
    private const string Json = "application/json", ApplyPatch = "application/apply-patch+yaml", MergePatch = "application/merge-patch+json";

    private readonly HttpClient _http;
    private readonly string _namespace = File.ReadAllText($"{Account}/namespace").Trim();

    private KubernetesApi(Uri server)
    {
        X509ChainPolicy trust = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile($"{Account}/ca.crt");
        _http = new HttpClient(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false, SslOptions = { CertificateChainPolicy = trust } })
        {
            BaseAddress = server,
            Timeout = TimeSpan.FromSeconds(30),
        };
    }

    /// <summary>Creates a client, or returns null if this process is not in a pod or the pod has no service account token.</summary>
    public static KubernetesApi? CreateInCluster(Func<string, string?> variable) =>
        variable("KUBERNETES_SERVICE_HOST") is { Length: > 0 } host && ushort.TryParse(
            variable("KUBERNETES_SERVICE_PORT"), out ushort port) && File.Exists($"{Account}/token")
            ? new KubernetesApi(new UriBuilder(Uri.UriSchemeHttps, host, port).Uri)
            : null;

    public Task<JsonNode> GetStatefulSetAsync(string name, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Get, $"/apis/apps/v1/namespaces/{_namespace}/statefulsets/{Uri.EscapeDataString(name)}", body: null, cancellationToken);

    /// <returns>Null if the StatefulSet does not exist.</returns>
    public Task<JsonNode?> FindStatefulSetAsync(string name, CancellationToken cancellationToken) =>
        NullIfAbsentAsync(GetStatefulSetAsync(name, cancellationToken));

    /// <returns>Null if the pod does not exist.</returns>
    public Task<JsonNode?> FindPodAsync(string name, CancellationToken cancellationToken) =>
        NullIfAbsentAsync(SendAsync(HttpMethod.Get, PathOf("pods", name), body: null, cancellationToken));

    /// <returns>Null if the ConfigMap does not exist.</returns>
    public Task<JsonNode?> FindConfigMapAsync(string name, CancellationToken cancellationToken) =>
        NullIfAbsentAsync(SendAsync(HttpMethod.Get, PathOf("configmaps", name), body: null, cancellationToken));

    /// <returns>Null if the Secret does not exist.</returns>
    public Task<JsonNode?> FindSecretAsync(string name, CancellationToken cancellationToken) =>
        NullIfAbsentAsync(SendAsync(HttpMethod.Get, PathOf("secrets", name), body: null, cancellationToken));

    /// <summary>Creates a Secret, or fails with a conflict if one of its entries already exists with a different value.</summary>
    /// <remarks>
    /// A Role can limit a server-side apply to one name, unlike a POST. An apply overwrites only the fields that its own field manager has set,
    /// so every call uses a new field manager.
    /// </remarks>
    public Task<JsonNode> CreateSecretAsync(string name, JsonNode secret, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Patch, $"{PathOf("secrets", name)}?fieldManager=dengine-certs-{Guid.NewGuid():N}", secret, cancellationToken, ApplyPatch);

    /// <summary>Applies a JSON merge patch. If the patch has a resource version, it fails with a conflict if the Secret has changed since.</summary>
    public Task<JsonNode> PatchSecretAsync(string name, JsonNode patch, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Patch, $"{PathOf("secrets", name)}?fieldManager=dengine-certs", patch, cancellationToken, MergePatch);

    /// <summary>
    /// Evicts a pod. The API server rejects the eviction if the disruption budget does not allow it, or if the pod has changed since it was read.
    /// </summary>
    public Task EvictAsync(Pod pod, CancellationToken cancellationToken) => SendAsync(
        HttpMethod.Post,
        $"{PathOf("pods", pod.Name)}/eviction",
        new JsonObject
        {
            ["apiVersion"] = "policy/v1",
            ["kind"] = "Eviction",
            ["metadata"] = new JsonObject { ["name"] = pod.Name },
            ["deleteOptions"] = IfUnchanged(pod),
        },
        cancellationToken);

    /// <summary>Deletes a pod regardless of the disruption budget. The API server rejects the request if the pod has changed since it was read.</summary>
    public Task DeleteAsync(Pod pod, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Delete, PathOf("pods", pod.Name), IfUnchanged(pod), cancellationToken);

    /// <summary>
    /// Sets a key in a ConfigMap, and creates the ConfigMap with the label <c>app</c> if it does not exist. It uses a server-side apply, because a Role can
    /// limit that to one name, unlike a POST.
    /// </summary>
    public Task SetAsync(string configMap, string app, string key, string value, CancellationToken cancellationToken) => SendAsync(
        HttpMethod.Patch,
        $"{PathOf("configmaps", configMap)}?fieldManager=dengine-rollout&force=true",
        new JsonObject
        {
            ["apiVersion"] = "v1",
            ["kind"] = "ConfigMap",
            ["metadata"] = new JsonObject { ["name"] = configMap, ["labels"] = new JsonObject { ["app"] = app } },
            ["data"] = new JsonObject { [key] = value },
        },
        cancellationToken,
        ApplyPatch);

    public void Dispose() => _http.Dispose();

    private static JsonObject IfUnchanged(Pod pod) => new() { ["preconditions"] = new JsonObject { ["resourceVersion"] = pod.ResourceVersion } };

    private static async Task<JsonNode?> NullIfAbsentAsync(Task<JsonNode> request)
    {
        try
        {
            return await request.ConfigureAwait(false);
        }
        catch (HttpRequestException rejected) when (rejected.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    private string PathOf(string kind, string name) => $"/api/v1/namespaces/{_namespace}/{kind}/{Uri.EscapeDataString(name)}";

    private async Task<JsonNode> SendAsync(HttpMethod method, string path, JsonNode? body, CancellationToken cancellationToken, string mediaType = Json)
    {
        using HttpRequestMessage request = new(method, path);

        // The token is read for every request, because the kubelet rotates it before it expires.
        request.Headers.Authorization = new("Bearer", (await File.ReadAllTextAsync($"{Account}/token", cancellationToken).ConfigureAwait(false)).Trim());
        if (body is not null) request.Content = new StringContent(body.ToJsonString(), Encoding.UTF8, mediaType);
        using HttpResponseMessage response = await _http.SendAsync(request, cancellationToken).ConfigureAwait(false);
        JsonNode? json = response.Content.Headers.ContentType?.MediaType == Json
            ? JsonNode.Parse(await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false))
            : null;
        return response.IsSuccessStatusCode && json is not null
            ? json
            : throw new HttpRequestException($"{method} {path}: {(string?)json?["message"] ?? response.ReasonPhrase}", inner: null, response.StatusCode);
    }
}
