using System.Net;
using System.Net.Security;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Tls;

/// <summary>An HTTPS client with the platform's own certificate checks, like curl or a browser.</summary>
internal static class Https
{
    /// <param name="endpoint">The node's address.</param>
    /// <param name="certificates">The CAs to trust, and the client certificate, if any.</param>
    /// <param name="version">The highest HTTP version to offer.</param>
    public static HttpClient ClientFor(string endpoint, TlsCertificates certificates, string version = "1.1") => new(new SocketsHttpHandler
    {
        UseProxy = false,
        SslOptions = new SslClientAuthenticationOptions
        {
            ClientCertificateContext = certificates.Current.Own,
            CertificateChainPolicy = certificates.Current.CreatePolicy(),
        },
    })
    {
        BaseAddress = new Uri($"https://{endpoint}"),
        DefaultRequestVersion = Version.Parse(version),
        Timeout = RealCluster.WaitLimit,
    };

    public static async Task<HttpStatusCode> StatusOfAsync(this HttpClient http, string path)
    {
        using HttpResponseMessage response = await http.GetAsync(new Uri(path, UriKind.Relative));
        return response.StatusCode;
    }
}
