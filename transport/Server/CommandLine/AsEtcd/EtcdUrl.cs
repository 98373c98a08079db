using DEngine.Configuration.Schema;

namespace DEngine.Server.CommandLine.AsEtcd;

/// <summary>One URL of a flag such as --listen-client-urls.</summary>
/// <param name="Scheme">http, https, unix or unixs.</param>
/// <param name="Address">HOST:PORT, where the port may be 0, or the path of a socket.</param>
internal sealed record EtcdUrl(string Scheme, string Address)
{
    public bool IsUnix => Scheme is "unix" or "unixs";

    public bool HasTls => Scheme is "https" or "unixs";

    /// <summary>The host, with port 1 as a placeholder. It does not apply to a socket path.</summary>
    public NodeAddress Host => NodeAddress.TryParse($"{WrittenHost}:1", out NodeAddress host) ? host : default;

    /// <summary>The host as it was written, with an IPv6 address in brackets. It does not apply to a socket path.</summary>
    public string WrittenHost => Address[..Address.LastIndexOf(':')];

    /// <summary>The port. It does not apply to a socket path.</summary>
    public int Port => NodeAddress.TryParse(Address, out NodeAddress address) ? address.Port : 0;

    /// <returns>The URL, or null if the text is not a supported URL.</returns>
    public static EtcdUrl? Parse(string text) => text.Split("://", 2) switch
    {
        [("unix" or "unixs") and var scheme, { Length: > 0 } path] => new(scheme, path),
        [("http" or "https") and var scheme, var address] when NodeAddress.TryParse(address, out _) || AddressType.HasPortZero(address) => new(scheme, address),
        _ => null,
    };

    public override string ToString() => $"{Scheme}://{Address}";
}
