using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Tls;

namespace DEngine;

/// <summary>Options for a <see cref="DEngineClient"/>: endpoints, credentials, TLS, timeouts and limits.</summary>
/// <remarks>To set them in a connection string or in configuration, see docs/guides/client.md.</remarks>
public sealed record DEngineClientOptions
{
    /// <summary>
    /// Gets the endpoints of the nodes, each as HOST:PORT or http(s)://HOST:PORT. At least one is required. Any node can serve any request; list several so
    /// that the client can connect while one is down.
    /// </summary>
    public required IReadOnlyList<string> Endpoints { get; init; }

    /// <summary>
    /// Gets whether the client discovers the other cluster members and also connects to them, at the addresses that they use for each other. The default is
    /// true. Set it to false behind a tunnel or a proxy, where those addresses are unreachable.
    /// </summary>
    public bool DiscoversMembers { get; init; } = true;

    /// <summary>Gets the ID of the cluster that the nodes must belong to, or null to accept any cluster.</summary>
    public string? ClusterId { get; init; }

    /// <summary>
    /// Gets the user name to authenticate with on every connection. If it is null, the client is anonymous, or is authenticated by the common name of its
    /// certificate.
    /// </summary>
    public string? User { get; init; }

    /// <summary>Gets the password of <see cref="User"/>. Without TLS, it is sent in plain text. <see cref="ToString"/> omits it.</summary>
    public string? Password { get; init; }

    /// <summary>Gets the timeout of a request, including its retries. It must be greater than zero, or infinite. The default is 5 seconds.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Gets the consistency of reads that do not specify one. The default is <see cref="ReadConsistency.Linearizable"/>.</summary>
    public ReadConsistency DefaultConsistency { get; init; } = ReadConsistency.Linearizable;

    /// <summary>
    /// Gets the maximum size of a key that the client sends, in bytes. The default is 4096. The cluster also enforces its own limit,
    /// <c>raft.limits.max_key_bytes</c>, so increase both together.
    /// </summary>
    public int KeyBytesMax { get; init; } = KeyValueLimits.MaxKeyBytes;

    /// <summary>
    /// Gets the maximum size of a value that the client sends, in bytes. The default is 1.5 MiB. The cluster also enforces its own limit,
    /// <c>raft.limits.max_value_bytes</c>, so increase both together.
    /// </summary>
    public int ValueBytesMax { get; init; } = KeyValueLimits.DefaultValueBytesMax;

    /// <summary>
    /// Gets the maximum number of operations in one branch of a transaction that the client sends, from 128 to 4096. The default is 128. The cluster also
    /// enforces its own limit, <c>raft.limits.max_txn_ops</c>, so increase both together.
    /// </summary>
    public int TxnOperationsMax { get; init; } = StoreLimits.OperationsMax;

    /// <summary>
    /// Gets the maximum number of pending requests, which applies to reads and writes separately. Further requests fail with <see cref="OverloadedException"/>.
    /// It must be at least 1, and the default is 10,000.
    /// </summary>
    public int RequestsMax { get; init; } = 10_000;

    /// <summary>
    /// Gets how long the client waits for a silent node while requests are pending. After this time, it fails over to another node. The default is 3 seconds.
    /// </summary>
    public TimeSpan SilenceTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Gets the cluster's secret (<c>cluster.secret</c>), which enables mutual TLS. While the secret is being changed, list both, separated by a space. If no
    /// secret and no certificate option is set, the client reads the DENGINE_SECRET environment variable. <see cref="ToString"/> omits the secret.
    /// </summary>
    public string? Secret { get; init; }

    /// <summary>Gets the path of a file that contains the <see cref="Secret"/>. Each new connection uses the current contents of the file.</summary>
    public string? SecretPath { get; init; }

    /// <summary>Gets whether all connections use TLS. The default is false. An https endpoint, a secret or any certificate option also enables TLS.</summary>
    public bool UseTls { get; init; }

    /// <summary>
    /// Gets the path of a PEM file with the certificate authorities (CAs) that may issue a node's certificate, or null to trust the operating system's CAs.
    /// </summary>
    public string? CertificateAuthorityPath { get; init; }

    /// <summary>
    /// Gets the path of the client certificate, as a PEM or PFX file, or null for none. Each new connection uses the current contents of the files.
    /// </summary>
    public string? CertificatePath { get; init; }

    /// <summary>Gets the path of the PEM file with the client certificate's private key, or null if the key is in the certificate file.</summary>
    public string? PrivateKeyPath { get; init; }

    /// <summary>
    /// Gets the path of a file whose first line is the password of the private key or the PFX file. If it is null and a password is needed, the client reads
    /// the DENGINE_KEY_PASSWORD environment variable.
    /// </summary>
    public string? PrivateKeyPasswordPath { get; init; }

    /// <summary>Gets the certificates to use instead of the certificate path options. Setting both is an error.</summary>
    public TlsCertificates? Certificates { get; init; }

    /// <summary>
    /// Gets a callback that is invoked when the client connects to a node or loses it. Calls are made in order, on the thread pool. Use it for logging and
    /// status displays: the client fails over automatically.
    /// </summary>
    public Action<ConnectionChange>? OnConnectionChange { get; init; }

    /// <summary>Parses a connection string: a comma-separated list of endpoints and options, such as <c>a:9081,b:9081,requestTimeout=2000</c>.</summary>
    /// <param name="connectionString">
    /// The connection string. An endpoint is HOST:PORT or http(s)://HOST:PORT, and a port alone uses the host of the previous endpoint. An option is
    /// NAME=VALUE, where NAME is a case-insensitive property name. A duration is in milliseconds, or has the unit <c>ms</c> or <c>s</c>.
    /// </param>
    /// <exception cref="ArgumentException">The connection string is invalid. The message lists every error.</exception>
    public static DEngineClientOptions Parse(string connectionString) => ConnectionString.Parse(connectionString);

    /// <summary>Returns the endpoints and the user name, without any secrets.</summary>
    public override string ToString() => $"{string.Join(',', Endpoints)}{(User is null ? "" : $",user={User}")}";

    /// <summary>Loads the TLS settings, or returns null if connections use clear text.</summary>
    /// <param name="variable">Reads an environment variable, or is null to use this process's.</param>
    /// <exception cref="ArgumentException">More than one source of certificates is set.</exception>
    /// <exception cref="IOException">A file cannot be loaded, or the secret is invalid.</exception>
    internal TlsDialing? LoadTls(Func<string, string?>? variable = null)
    {
        bool hasFiles = (CertificateAuthorityPath ?? CertificatePath ?? PrivateKeyPath ?? PrivateKeyPasswordPath) is not null;
        if (((bool[])[hasFiles, Certificates is not null, Secret is not null, SecretPath is not null]).Count(true) > 1)
            throw new ArgumentException($"Set only one of {nameof(Secret)}, {nameof(SecretPath)}, {nameof(Certificates)} and the certificate paths.");
        if (Certificates is not null) return new TlsDialing(Certificates);
        if (Secret is not null) return new TlsDialing(TlsCertificates.FromSecret(Secret, nameof(Secret)));
        if (SecretPath is not null) return new TlsDialing(TlsCertificates.FromSecretFile(SecretPath));
        if (!hasFiles && (variable ?? Environment.GetEnvironmentVariable)(ClusterSecret.Variable) is { Length: > 0 } secret)
            return new TlsDialing(TlsCertificates.FromSecret(secret, ClusterSecret.Variable));
        return UseTls || hasFiles || Endpoints.Any(ConnectionString.AsksForTls)
            ? new TlsDialing(TlsCertificates.FromFiles(CertificateAuthorityPath, CertificatePath, PrivateKeyPath, PrivateKeyPasswordPath))
            : null;
    }
}
