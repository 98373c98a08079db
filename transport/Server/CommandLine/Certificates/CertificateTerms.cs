using System.CommandLine;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary>Validates what the <c>certs</c> commands accept as a certificate's name, hosts and validity period.</summary>
internal static class CertificateTerms
{
    /// <summary>How far a certificate is backdated, for machines whose clocks are slow.</summary>
    public static readonly TimeSpan Backdating = TimeSpan.FromHours(1);

    /// <summary>The default validity period. Apple's systems reject a server certificate that is valid for longer.</summary>
    public const int DaysDefault = 824;

    private const int DaysMax = 36_500;
    private const int NameCharactersMax = 64;

    public static Option<int> MakeDays(string description) =>
        new("--days") { Description = description, HelpName = "N", DefaultValueFactory = _ => DaysDefault, CustomParser = WholeNumber.From(1) };

    public static string? ValidateDays(int days) => days > DaysMax ? $"--days: found {days}, allowed: 1 to {DaysMax}" : null;

    public static string? ValidateName(string argument, string name) =>
        name.Length is 0 or > NameCharactersMax ? $"{argument}: found {name.Length} characters, allowed: 1 to {NameCharactersMax}" : null;

    /// <summary>Parses the hosts. Each argument may be a comma-separated list of hosts.</summary>
    /// <returns>The error, or null if the hosts are valid.</returns>
    public static string? ReadHosts(string argument, string[]? given, out string[] hosts)
    {
        string[] each = [.. (given ?? []).SelectMany(word => word.Split(',', StringSplitOptions.TrimEntries))];
        hosts = [.. each.Select(ToHost).OfType<string>().Distinct()];
        return Array.Find(each, host => ToHost(host) is null) is { } wrong
            ? $"{argument}: found {ScreenText.Quote(wrong)}, allowed: a host name or an IP address, such as node1, 10.0.0.1 or *.example.com"
            : null;
    }

    /// <summary>Extracts the host from a name or an address, which may include a node's port. Returns null if the text is not a valid host.</summary>
    private static string? ToHost(string text)
    {
        if (text.StartsWith("*.", StringComparison.Ordinal))
            return ToHost(text[2..]) is { } domain && Uri.CheckHostName(domain) == UriHostNameType.Dns ? $"*.{domain}" : null;
        return NodeAddress.TryParse($"{text}:1", out NodeAddress address) || NodeAddress.TryParse($"[{text}]:1", out address)
            || ConnectionString.ParseEndpoint(text, out address) is null ? address.Host : null;
    }
}
