using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography.X509Certificates;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.SecurityToken;
using DEngine.Archive;
using DEngine.Connection;
using DEngine.Platform;

namespace DEngine.S3;

/// <summary>
/// The SDK clients for one S3 address, combined with settings from the environment. Creating them may query the instance metadata service for the region.
/// </summary>
internal sealed class S3Clients : IDisposable
{
    private readonly GivenCredentials _credentials = new();
    private readonly Connections _standardConnections;
    private readonly Connections _completionConnections;

    /// <remarks>
    /// The SDK uses reflection to create the client that assumes roles. The attributes preserve that client in a trimmed or Native AOT application.
    /// </remarks>
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicConstructors, typeof(AmazonSecurityTokenServiceClient))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicConstructors, typeof(AmazonSecurityTokenServiceConfig))]
    public S3Clients(S3Address address, S3Limits limits)
    {
        HomeDirectory.Ensure();

        // The SDK reads AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL and the profile.
        Endpoint = address.Endpoint ?? (new AmazonS3Config().ServiceURL is { Length: > 0 } url ? new Uri(url) : null);
        Region = address.Region ?? Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION")
            ?? (FallbackRegionFactory.GetRegionEndpoint(includeInstanceMetadata: Endpoint is null) ?? RegionEndpoint.USEast1).SystemName;
        X509ChainPolicy? trust = Endpoint?.Scheme == Uri.UriSchemeHttp ? null : ReadTrust();
        (_standardConnections, _completionConnections) = (new(limits.InactivityTimeout, limits.InactivityTimeout, trust, Proxy),
            new(limits.InactivityTimeout, limits.CompletionInactivityTimeout, trust, Proxy));
        (Standard, MultipartCompletion) = (CreateClient(_standardConnections), CreateClient(_completionConnections));
    }

    /// <summary>The server's endpoint, or null for Amazon S3.</summary>
    public Uri? Endpoint { get; }

    public string Region { get; }

    public RemoteOnlyProxy Proxy { get; } = new(HttpClient.DefaultProxy);

    public AmazonS3Client Standard { get; }

    /// <summary>The client for the call that completes a multipart upload. See <see cref="S3Limits.CompletionInactivityTimeout"/>.</summary>
    public AmazonS3Client MultipartCompletion { get; }

    /// <summary>Sets the credentials. Call it before the first request, and again when the credentials may have changed.</summary>
    public void SignWith(ImmutableCredentials credentials) => _credentials.Current = credentials;

    public void Dispose()
    {
        foreach (IDisposable part in (IDisposable[])[Standard, MultipartCompletion, _standardConnections, _completionConnections]) part.Dispose();
    }

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    /// <summary>Reads the trusted certificates from AWS_CA_BUNDLE, which Amazon's other tools honor but its SDK for .NET does not.</summary>
    private static X509ChainPolicy? ReadTrust()
    {
        if (Variable("AWS_CA_BUNDLE") is not { } path) return null;
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(path);
        return policy;
    }

    private AmazonS3Client CreateClient(Connections connections)
    {
        var config = new AmazonS3Config
        {
            HttpClientFactory = connections,
            MaxErrorRetry = 0,
            MaxStaleConnectionRetries = 0,
            RetryMode = RequestRetryMode.Standard,
            BufferSize = 64 << 10,

            // Many compatible servers reject the newer checksums. The signature covers every byte that is sent, and the archive's files have their own
            // checksums.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (Endpoint is null) config.RegionEndpoint = RegionEndpoint.GetBySystemName(Region);
        else (config.ServiceURL, config.AuthenticationRegion, config.ForcePathStyle) = (Endpoint.AbsoluteUri, Region, true);
        return new AmazonS3Client(_credentials, config);
    }

    /// <summary>
    /// Supplies credentials that were resolved in advance. A client would otherwise look them up itself, during a call and without our timeout.
    /// </summary>
    private sealed class GivenCredentials : AWSCredentials
    {
        public ImmutableCredentials? Current { get; set; }

        public override ImmutableCredentials GetCredentials() => Current!;
    }

    /// <summary>Gives the SDK one pool of connections with an inactivity timeout, instead of its own pool.</summary>
    private sealed class Connections(TimeSpan connecting, TimeSpan silence, X509ChainPolicy? trust, RemoteOnlyProxy proxy) : HttpClientFactory, IDisposable
    {
        private readonly HttpClient _http = new(new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            Proxy = proxy,
            ConnectTimeout = connecting,
            ConnectCallback = (context, cancellationToken) => WatchedConnection.ConnectAsync(context.DnsEndPoint, silence, cancellationToken),

            // Connections are recycled, because the addresses that S3's host names resolve to change.
            PooledConnectionLifetime = TimeSpan.FromMinutes(5),
            SslOptions = { CertificateChainPolicy = trust },
        })
        { Timeout = Timeout.InfiniteTimeSpan };

        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => _http;

        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

        public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

        public void Dispose() => _http.Dispose();
    }
}
