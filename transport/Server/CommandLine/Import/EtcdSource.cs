using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using DEngine.Etcd.Rpc;
using DEngine.Tls;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Server.CommandLine.Import;

/// <summary>Reads from a running etcd without changing it. Its methods throw <see cref="RpcException"/>.</summary>
internal sealed class EtcdSource : IDisposable
{
    /// <summary>The target size of a page of keys. etcd builds a whole page in memory, so the number of keys per page adapts to their size.</summary>
    private const int PageBytes = 8 << 20;

    private const int PageKeysMax = 10_000;

    private static readonly ByteString Zero = ByteString.CopyFrom(0);

    private readonly GrpcChannel _channel;
    private readonly TimeSpan _timeout;
    private readonly Metadata _authMetadata = [];

    /// <param name="endpoint">The address of an etcd member, with the scheme http or https.</param>
    /// <param name="certificates">The certificates for https, or null if TLS is not used.</param>
    /// <param name="timeout">The timeout of each call.</param>
    public EtcdSource(Uri endpoint, TlsCertificates? certificates, TimeSpan timeout)
    {
        _timeout = timeout;
        _channel = GrpcChannel.ForAddress(endpoint, new GrpcChannelOptions
        {
            HttpHandler = new SocketsHttpHandler { UseProxy = false, SslOptions = certificates is null ? new() : TlsOf(endpoint, certificates) },
            DisposeHttpClient = true,
            MaxReceiveMessageSize = 8 * PageBytes,
        });
    }

    public async Task LogInAsync(string name, string password, CancellationToken cancellationToken)
    {
        AuthenticateRequest request = new() { Name = name, Password = password };
        _authMetadata.Add("token", (await new Auth.AuthClient(_channel).AuthenticateAsync(request, Options(cancellationToken)).ConfigureAwait(false)).Token);
    }

    /// <summary>
    /// Returns whether etcd has authentication enabled. It is meant for a caller without a password, which a certificate may have authenticated.
    /// </summary>
    public async Task<bool> IsAuthEnabledAsync(CancellationToken cancellationToken)
    {
        Auth.AuthClient auth = new(_channel);
        try
        {
            return (await auth.AuthStatusAsync(new AuthStatusRequest(), Options(cancellationToken)).ConfigureAwait(false)).Enabled;
        }
        catch (RpcException error) when (error.StatusCode is StatusCode.PermissionDenied or StatusCode.Unimplemented)
        {
            // etcd 3.5 allows this call only for root, and etcd 3.4 does not have it.
        }

        try
        {
            // Authenticating without a name always fails, and the error shows whether authentication is enabled.
            _ = await auth.AuthenticateAsync(new AuthenticateRequest(), Options(cancellationToken)).ConfigureAwait(false);
            return true;
        }
        catch (RpcException error) when (error.StatusCode is StatusCode.InvalidArgument or StatusCode.FailedPrecondition or StatusCode.Unimplemented)
        {
            return error.StatusCode != StatusCode.Unimplemented && error.Status.Detail != "etcdserver: authentication is not enabled";
        }
    }

    public async Task<IEnumerable<string>> ListUsersAsync(CancellationToken cancellationToken) =>
        (await new Auth.AuthClient(_channel).UserListAsync(new AuthUserListRequest(), Options(cancellationToken)).ConfigureAwait(false)).Users;

    public async Task<IEnumerable<string>> ListRolesAsync(CancellationToken cancellationToken) =>
        (await new Auth.AuthClient(_channel).RoleListAsync(new AuthRoleListRequest(), Options(cancellationToken)).ConfigureAwait(false)).Roles;

    public async Task<IEnumerable<string>> ReadRolesOfAsync(string user, CancellationToken cancellationToken) =>
        (await new Auth.AuthClient(_channel).UserGetAsync(new AuthUserGetRequest { Name = user }, Options(cancellationToken)).ConfigureAwait(false)).Roles;

    public async Task<IEnumerable<Permission>> ReadPermissionsAsync(string role, CancellationToken cancellationToken) =>
        (await new Auth.AuthClient(_channel).RoleGetAsync(new AuthRoleGetRequest { Role = role }, Options(cancellationToken)).ConfigureAwait(false)).Perm;

    /// <summary>Returns the current revision and the number of keys at that revision.</summary>
    public async Task<(long Revision, long Keys)> CountAsync(CancellationToken cancellationToken)
    {
        RangeResponse all = await RangeAsync(new RangeRequest { Key = Zero, RangeEnd = Zero, CountOnly = true }, cancellationToken).ConfigureAwait(false);
        return (all.Header?.Revision ?? 0, all.Count);
    }

    /// <summary>Reads all keys as they were at a revision, in key order.</summary>
    public async IAsyncEnumerable<KeyValueEntry> ReadKeysAsync(long revision, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        RangeRequest request = new() { Key = Zero, RangeEnd = Zero, Revision = revision, Limit = 32 };
        while (true)
        {
            RangeResponse page = await ReadPageAsync(request, cancellationToken).ConfigureAwait(false);
            foreach (Etcd.Rpc.KeyValue key in page.Kvs)
                yield return new KeyValueEntry(key.Key.Memory, key.Value.Memory, key.ModRevision)
                {
                    CreateRevision = key.CreateRevision,
                    Version = key.Version,
                    Lease = key.Lease,
                };
            if (!page.More || page.Kvs.Count == 0) yield break;
            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
            request.Limit = Math.Clamp((long)PageBytes * page.Kvs.Count / page.CalculateSize(), 1, Math.Min(4 * request.Limit, PageKeysMax));
        }
    }

    public async Task<IEnumerable<long>> ListLeasesAsync(CancellationToken cancellationToken) =>
        (await new Lease.LeaseClient(_channel).LeaseLeasesAsync(new LeaseLeasesRequest(), Options(cancellationToken)).ConfigureAwait(false)).Leases.Select(
            lease => lease.ID);

    /// <summary>Reads a lease. Its granted TTL is 0 if the lease has ended.</summary>
    public async Task<LeaseTimeToLiveResponse> ReadLeaseAsync(long id, CancellationToken cancellationToken) =>
        await new Lease.LeaseClient(_channel).LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = id }, Options(cancellationToken)).ConfigureAwait(false);

    public void Dispose() => _channel.Dispose();

    /// <summary>Reads one page of keys. If the response is too large, as when large values follow small ones, it retries with a lower limit.</summary>
    private async Task<RangeResponse> ReadPageAsync(RangeRequest request, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await RangeAsync(request, cancellationToken).ConfigureAwait(false);
            }
            catch (RpcException tooLong) when (tooLong.StatusCode == StatusCode.ResourceExhausted && request.Limit > 1)
            {
                request.Limit = Math.Max(1, request.Limit / 16);
            }
        }
    }

    private async Task<RangeResponse> RangeAsync(RangeRequest request, CancellationToken cancellationToken) =>
        await new KV.KVClient(_channel).RangeAsync(request, Options(cancellationToken)).ConfigureAwait(false);

    private CallOptions Options(CancellationToken cancellationToken) => new(_authMetadata, DateTime.UtcNow + _timeout, cancellationToken);

    private static SslClientAuthenticationOptions TlsOf(Uri endpoint, TlsCertificates certificates)
    {
        CertificateSet set = certificates.Current;
        return new()
        {
            CertificateChainPolicy = set.CreatePolicy(),
            ClientCertificateContext = set.Own,

            // Throwing is the only way to get the reason for a rejection out of the handshake.
            RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
                set.CheckRemoteCertificate(shown, chain, errors, CertificateChecks.ServerUsage) is { } problem
                ? throw new AuthenticationException($"its certificate {problem}")
                : errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                    ? throw new AuthenticationException($"its certificate is not valid for {endpoint.Host}")
                    : true,
        };
    }
}
