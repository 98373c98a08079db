namespace DEngine.Bench.Etcd.Systems;

/// <summary>The user of the case with TLS. It is not root, so that every put is checked against a range of keys.</summary>
internal static class BenchCredentials
{
    private const string User = "bench", Password = "of a cluster that lives for one run";

    /// <summary>Adds the user and turns authentication on.</summary>
    public static async Task RequireAsync(string endpoint, TlsFiles tls, CancellationToken cancellationToken)
    {
        await using var client = new DEngineClient(Anonymous(endpoint, tls));
        StoreAuth auth = client.Auth;
        await auth.AddUserAsync("root", password: null, cancellationToken);
        await auth.GrantRoleAsync("root", "root", cancellationToken);
        await auth.AddRoleAsync(User, cancellationToken);
        await auth.GrantPermissionAsync(User, KeyRange.Prefix("0"), KeyAccess.ReadWrite, cancellationToken);
        await auth.AddUserAsync(User, Password, cancellationToken);
        await auth.GrantRoleAsync(User, User, cancellationToken);
        await auth.EnableAsync(cancellationToken);
    }

    public static DEngineClient OpenClient(string endpoint, TlsFiles tls) => new(Anonymous(endpoint, tls) with { User = User, Password = Password });

    /// <summary>
    /// Returns options without credentials, and with a long timeout. All clients authenticate at the same time, before the measurement starts, and password
    /// hashing is slow by design.
    /// </summary>
    public static DEngineClientOptions Anonymous(string endpoint, TlsFiles tls) => new()
    {
        Endpoints = [endpoint],
        DiscoversMembers = false,
        CertificateAuthorityPath = tls.Authority,
        RequestTimeout = TimeSpan.FromSeconds(30),
    };
}
