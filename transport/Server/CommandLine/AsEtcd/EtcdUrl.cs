using DEngine.Configuration.Schema;

namespace DEngine.Server.CommandLine.AsEtcd;

/// <summary>One URL of a flag such as --listen-client-urls.</summary>
/// <param name="Scheme">http, https, unix or unixs.</param>
/// <param name="Address">HOST:PORT, where the port may be 0, or the path of a socket.</param>
internal sealed record EtcdUrl(string Scheme, string Address)
{
    public bool IsUnix => Scheme is "unix" or "unixs";

    public bool HasTls => Scheme is "https" or "unixs";

    /// <summary>Unless it is a path: the host, with the port 1.</summary>
    public NodeAddress Host => NodeAddress.TryParse($"{WrittenHost}:1", out NodeAddress host) ? host : default;

    /// <summary>Unless it is a path: the host, an IPv6 address in brackets.</summary>
    public string WrittenHost => Address[..Address.LastIndexOf(':')];

    /// <summary>Unless it is a path.</summary>
    public int Port => NodeAddress.TryParse(Address, out NodeAddress address) ? address.Port : 0;

    /// <returns>Null: it is no such URL.</returns>
    public static EtcdUrl? Parse(string text) => text.Split("://", 2) switch
    {
        [("unix" or "unixs") and var scheme, { Length: > 0 } path] => new(scheme, path),
        [("http" or "https") and var scheme, var address] when NodeAddress.TryParse(address, out _) || AddressType.HasPortZero(address) => new(scheme, address),
        _ => null,
    };

    public override string ToString() => $"{Scheme}://{Address}";
}
