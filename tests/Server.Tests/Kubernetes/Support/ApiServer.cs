using System.Net;
using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>A real kube-apiserver. It listens on loopback, and connects only to its store and to itself.</summary>
internal sealed class ApiServer : IDisposable
{
    public const string Program = "kube-apiserver";

    private readonly Tool _process;

    private ApiServer(Credentials credentials, string[] store, string[] flags)
    {
        int port = FreePorts.Take(1)[0];
        Url = $"https://127.0.0.1:{port}";
        Client = new ApiClient(credentials, Url);
        _process = new Tool(Programs.Find(Program)!, [
            $"--etcd-servers={string.Join(',', store)}", $"--etcd-cafile={credentials.Authority}",
            $"--etcd-certfile={credentials.Client.Certificate}", $"--etcd-keyfile={credentials.Client.Key}",

            // Without these flags it uses the machine's address. The reconciler of its own endpoints would reject a loopback address.
            "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--external-hostname=127.0.0.1", "--endpoint-reconciler-type=none",
            $"--secure-port={port}", $"--tls-cert-file={credentials.ApiServer.Certificate}", $"--tls-private-key-file={credentials.ApiServer.Key}",
            $"--token-auth-file={credentials.Tokens}", "--authorization-mode=RBAC", $"--service-account-issuer={Url}",
            $"--service-account-key-file={credentials.ApiServer.Certificate}", $"--service-account-signing-key-file={credentials.ApiServer.Key}",
            .. flags]);
    }

    public string Url { get; }

    public ApiClient Client { get; }

    public string Log => _process.Error;

    /// <summary>Starts an API server, and completes when it is ready and has created the default namespace.</summary>
    public static async Task<ApiServer> StartAsync(Credentials credentials, string[] store, params string[] flags)
    {
        ApiServer server = new(credentials, store, flags);
        try
        {
            await Eventually.HoldsAsync(server.IsReadyAsync, () => $"it is not ready: {server.Log}");
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _process.Dispose();
        Client.Dispose();
    }

    private async Task<bool> IsReadyAsync()
    {
        if (_process.HasExited) Assert.Fail($"it has ended: {_process}");
        try
        {
            return await Client.StatusOfAsync("/readyz") == HttpStatusCode.OK && await Client.StatusOfAsync(Objects.Namespace) == HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
