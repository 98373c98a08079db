namespace DEngine.Configuration.Schema;

/// <summary>A list of host names in one string, as in ASP.NET Core's <c>AllowedHosts</c>.</summary>
internal sealed class HostsType() : TextType(isRequired: false)
{
    public const string Any = "*";

    public override string Range => "host names or IP addresses without ports, separated by commas, such as \"store.example.com,*.internal\"; or \"*\"";

    /// <summary>Returns the hosts of a valid list in lowercase, and IPv6 addresses without brackets.</summary>
    public static string[] HostsIn(string? list) => [.. Split(list ?? "").Select(ToHost).OfType<string>()];

    protected override bool IsFine(string value) => Split(value).All(static host => ToHost(host) is not null);

    private static string[] Split(string list) => list.Split([',', ';'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static string? ToHost(string text) => text == Any ? text
        : text.StartsWith("*.", StringComparison.Ordinal) && NodeAddress.TryParse($"{text[2..]}:1", out NodeAddress domain) ? $"*.{domain.Host}"
        : NodeAddress.TryParse($"{text}:1", out NodeAddress address) || NodeAddress.TryParse($"[{text}]:1", out address) ? address.Host
        : null;
}
