using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Kubernetes.Support;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>An application that calls the Service by its name, checks the certificate for that name, and remembers what was acknowledged.</summary>
internal sealed class Writer : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentQueue<string> _acknowledged = new();
    private readonly X509Certificate2 _certificate;
    private readonly HttpClient _http;

    /// <param name="service">The Service's URL.</param>
    /// <param name="kubelet">Provides the Service's ready pods.</param>
    /// <param name="certificates">The directory that contains ca.pem, client.pem and client-key.pem.</param>
    public Writer(string service, Kubelet kubelet, string certificates)
    {
        _certificate = X509Certificate2.CreateFromPemFile($"{certificates}/client.pem", $"{certificates}/client-key.pem");
        X509ChainPolicy trust = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile($"{certificates}/ca.pem");
        _http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = { CertificateChainPolicy = trust, ClientCertificates = [_certificate] },
            ConnectCallback = async (context, cancellationToken) =>
            {
                RunningPod pod = kubelet.Ready.Shuffle().FirstOrDefault() ?? throw new IOException("the Service has no ready pod");
                TcpClient connection = new();
                await connection.ConnectAsync(IPAddress.Parse(Containers.AddressOf(pod.Name)), context.DnsEndPoint.Port, cancellationToken);
                return new NetworkStream(connection.Client, ownsSocket: true);
            },
        })
        { BaseAddress = new Uri(service) };
    }

    /// <summary>Writes new keys until it is stopped.</summary>
    public Repeater Start() => new(async _ =>
    {
        await Task.Delay(Pause);
        await PutAsync();
    });

    public async Task PutAsync()
    {
        string key = Guid.NewGuid().ToString();
        using StringContent body = new($$"""{ "key": "{{key}}", "value": "kept" }""");
        using HttpResponseMessage response = await _http.PostAsync(new Uri("/put", UriKind.Relative), body);
        response.EnsureSuccessStatusCode();
        _acknowledged.Enqueue(key);
    }

    public async Task BackUpAsync()
    {
        using StringContent body = new("{}");
        using HttpResponseMessage response = await _http.PostAsync(new Uri("/backup", UriKind.Relative), body);
        response.EnsureSuccessStatusCode();
    }

    public async Task AssertNothingIsLostAsync()
    {
        Assert.NotEmpty(_acknowledged);
        foreach (string key in _acknowledged) Assert.Equal("kept", (string?)(await GetAsync($"/get?key={key}"))["value"]);
    }

    /// <summary>Returns the voters' addresses, as advertised to clients.</summary>
    public async Task<string[]> VotersAsync() =>
        [.. (await GetAsync("/cluster")).Each("members").Where(member => (bool)member["voter"]!).Select(member => (string)member["address"]!)];

    public void Dispose()
    {
        _http.Dispose();
        _certificate.Dispose();
    }

    /// <summary>Sends a GET, and retries after any failure other than 404.</summary>
    private async Task<JsonNode> GetAsync(string path)
    {
        (string? body, HttpRequestException? failure) = (null, null);
        await Eventually.HoldsAsync(
            async () =>
            {
                try
                {
                    body = await _http.GetStringAsync(new Uri(path, UriKind.Relative));
                }
                catch (HttpRequestException transient) when (transient.StatusCode != HttpStatusCode.NotFound)
                {
                    failure = transient;
                }

                return body is not null;
            },
            () => $"{failure}");
        return JsonNode.Parse(body!)!;
    }
}
