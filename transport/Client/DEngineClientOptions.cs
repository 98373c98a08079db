using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Tls;

namespace DEngine;

/// <summary>How a <see cref="DEngineClient"/> finds its cluster and what it allows.</summary>
public sealed record DEngineClientOptions
{
    /// <summary>Nodes of the cluster, HOST:PORT or http(s)://HOST:PORT; at least one. Any node will do for any request; more than one, so that one may be down.</summary>
    public required IReadOnlyList<string> Endpoints { get; init; }

    /// <summary>
    /// Whether the client also uses the members that its node names, at the addresses that they have for each other. Default: true. Behind a tunnel
    /// or a proxy, false saves the attempts to reach them.
    /// </summary>
    public bool DiscoversMembers { get; init; } = true;

    /// <summary>The cluster that is meant; null for whichever is found.</summary>
    public string? ClusterId { get; init; }

    /// <summary>The user to log in as, on every connection; null for none, or for the name of the client's certificate.</summary>
    public string? User { get; init; }

    /// <summary>The password of <see cref="User"/>. Without TLS it travels in clear. <see cref="ToString"/> leaves it out.</summary>
    public string? Password { get; init; }

    /// <summary>How long a request may take before it is given up. Above 0, or infinite; default 5 s.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>For reads that name none. Default: linearizable.</summary>
    public ReadConsistency DefaultConsistency { get; init; } = ReadConsistency.Linearizable;

    /// <summary>Longest key to send, in bytes; the cluster has a limit of its own. Default 4096.</summary>
    public int KeyBytesMax { get; init; } = KeyValueLimits.MaxKeyBytes;

    /// <summary>Longest value to send, in bytes; the cluster has a limit of its own. Default 1.5 MiB.</summary>
    public int ValueBytesMax { get; init; } = KeyValueLimits.DefaultValueBytesMax;

    /// <summary>Most operations in a branch of a transaction to send, 128 to 4096; the cluster's limit is <c>raft.limits.max_txn_ops</c>. Default 128.</summary>
    public int TxnOperationsMax { get; init; } = StoreLimits.OperationsMax;

    /// <summary>Most requests that wait, 1 and up; more are refused as overloaded. Default 10000.</summary>
    public int RequestsMax { get; init; } = 10_000;

    /// <summary>A node that leaves requests unanswered and says nothing else for so long is left for another. Default 3 s.</summary>
    public TimeSpan SilenceTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Whether all connections use TLS. One https endpoint, or any of the certificates below, turns it on as well. Default: false.</summary>
    public bool UseTls { get; init; }

    /// <summary>PEM file of the authorities that a node's certificate must come from; null for those of the operating system.</summary>
    public string? CertificateAuthorityPath { get; init; }

    /// <summary>PEM or PFX file of the certificate that the client shows; null for none. Each new connection uses the files as they are then.</summary>
    public string? CertificatePath { get; init; }

    /// <summary>PEM file of its private key; null if the key is in the certificate's file.</summary>
    public string? PrivateKeyPath { get; init; }

    /// <summary>File whose first line is the password of that key, or of the PFX file; null for none, or for the variable DENGINE_KEY_PASSWORD.</summary>
    public string? PrivateKeyPasswordPath { get; init; }

    /// <summary>Certificates given in code, in place of the files.</summary>
    public TlsCertificates? Certificates { get; init; }

    /// <summary>Is told when the client finds or loses a node, in order, on the pool. It is for logs and displays: the client fails over by itself.</summary>
    public Action<ConnectionChange>? OnConnectionChange { get; init; }

    /// <summary>Reads a connection string: endpoints and options with commas between them, such as <c>a:9081,b:9081,requestTimeout=2000</c>.</summary>
    /// <param name="connectionString">
    /// An endpoint is HOST:PORT or http(s)://HOST:PORT; a port alone has the host of the endpoint before it. An option is NAME=VALUE, with the name of a property
    /// in any case. A time is milliseconds, or has the unit <c>ms</c> or <c>s</c>.
    /// </param>
    /// <exception cref="ArgumentException">It has mistakes; the message lists all of them.</exception>
    public static DEngineClientOptions Parse(string connectionString) => ConnectionString.Parse(connectionString);

    /// <summary>The endpoints and the user, and no secret.</summary>
    public override string ToString() => $"{string.Join(',', Endpoints)}{(User is null ? "" : $",user={User}")}";

    /// <summary>Null: clear text.</summary>
    /// <exception cref="ArgumentException">Certificates are given twice.</exception>
    /// <exception cref="IOException">A file cannot be used.</exception>
    internal TlsDialing? LoadTls()
    {
        bool hasFiles = (CertificateAuthorityPath ?? CertificatePath ?? PrivateKeyPath ?? PrivateKeyPasswordPath) is not null;
        if (Certificates is not null)
            return hasFiles ? throw new ArgumentException($"{nameof(Certificates)} and paths of certificates are both set. Set one of them.") : new TlsDialing(Certificates);
        return UseTls || hasFiles || Endpoints.Any(ConnectionString.AsksForTls)
            ? new TlsDialing(TlsCertificates.FromFiles(CertificateAuthorityPath, CertificatePath, PrivateKeyPath, PrivateKeyPasswordPath))
            : null;
    }
}
