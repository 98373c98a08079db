using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>
/// Checks on certificates. Each check returns null, or the problem as a sentence without a subject, such as "expired on 2030-01-01 00:00 UTC". .NET decodes a
/// certificate's parts only on demand, and is stricter than the tools that issue certificates. A part that it cannot decode is reported as a problem, not
/// thrown as an exception.
/// </summary>
internal static class CertificateChecks
{
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    private const string UnreadableNames =
        "has a subject alternative name that cannot be read: a DNS name must be ASCII (xn--…), and an IP address must not have a mask";
    private const string CommonName = "2.5.4.3";
    private const int ShownCharactersMax = 200;

    /// <summary>
    /// Returns whether the certificate is a member's. It must list both usages explicitly, because a certificate that lists none is valid for anything, and may
    /// be a client's.
    /// </summary>
    public static bool IsMember(X509Certificate2 certificate) =>
        UsagesOf(certificate) is var usages && usages.Contains(ServerUsage) && usages.Contains(ClientUsage);

    /// <summary>Returns the subject's common name, or null unless the subject has exactly one.</summary>
    public static string? CommonNameOf(X509Certificate2 certificate) => Decode(() => certificate.SubjectName.EnumerateRelativeDistinguishedNames()
        .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName)
        .ToArray() is [var only] ? only.GetSingleElementValue() : null);

    /// <summary>Checks that a server certificate's names can be decoded. The names in a client certificate are never read, so they may be anything.</summary>
    public static string? CheckNames(X509Certificate2 certificate) =>
        UsagesOf(certificate).Contains(ServerUsage) && NamesOf(certificate) is null ? UnreadableNames : null;

    public static string? CheckMemberUsages(X509Certificate2 certificate) =>
        IsMember(certificate) ? null : "is not a member certificate: its extended key usage must include both serverAuth and clientAuth";

    /// <summary>
    /// Checks that the certificate names one of the hosts, if any are given. A wildcard address means this machine, as it does when connecting.
    /// </summary>
    public static string? CheckHosts(X509Certificate2 certificate, params IReadOnlyCollection<string> hosts)
    {
        if (hosts.Count == 0) return null;
        if (NamesOf(certificate) is not { } names) return UnreadableNames;
        if (hosts.SelectMany(Meanings).Any(host => Matches(certificate, host))) return null;
        return names.Length > 0
            ? $"is valid for {Show(string.Join(", ", names))}, not for {string.Join(" or ", hosts)}"
            : $"has no host names; it needs {string.Join(" or ", hosts)} as a subject alternative name";

        static string[] Meanings(string host) => host is "0.0.0.0" or "::" ? [host, "localhost", "127.0.0.1", "::1"] : [host];
    }

    public static string? CheckTime(X509Certificate2 certificate) =>
        certificate.NotAfter.ToUniversalTime() < DateTime.UtcNow ? $"expired on {Show(certificate.NotAfter)}"
        : certificate.NotBefore.ToUniversalTime() > DateTime.UtcNow ? $"is not valid before {Show(certificate.NotBefore)}; check the system clocks"
        : null;

    /// <summary>Makes untrusted text safe to display, by shortening it and keeping it on one line.</summary>
    public static string Show(string text) =>
        string.Concat(text.Take(ShownCharactersMax).Select(c => c is >= ' ' and <= '~' || char.IsLetter(c) ? c : '?'))
            + (text.Length > ShownCharactersMax ? "..." : "");

    public static string Show(DateTime time) => time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    private static bool Matches(X509Certificate2 certificate, string host) =>
        Uri.CheckHostName(host) != UriHostNameType.Unknown && Decode(() => certificate.MatchesHostname(host, allowWildcards: true, allowCommonName: false));

    private static string?[] UsagesOf(X509Certificate2 certificate) => Decode(() => certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
        .SelectMany(all => all.EnhancedKeyUsages.Cast<Oid>()).Select(oid => oid.Value).ToArray()) ?? [];

    /// <summary>Returns the subject alternative names, or null if they cannot be decoded.</summary>
    private static string[]? NamesOf(X509Certificate2 certificate) => Decode(() => certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
        .SelectMany(all => all.EnumerateDnsNames().Concat(all.EnumerateIPAddresses().Select(address => address.ToString()))).ToArray());

    private static T? Decode<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (CryptographicException)
        {
            return default;
        }
    }
}
