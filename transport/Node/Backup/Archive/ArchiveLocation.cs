using System.Text.RegularExpressions;
using DEngine.Configuration.Loading;
using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>
/// Parses the location of an archive, for <c>backup.to</c> and for every command. No error message includes the address, because it may contain a secret.
/// </summary>
internal static partial class ArchiveLocation
{
    public const string Allowed = "a directory, or s3://BUCKET/PREFIX";

    /// <summary>Returns what is wrong with the location, as a noun phrase, or null if it is valid.</summary>
    public static string? FindFault(string location)
    {
        if (string.IsNullOrWhiteSpace(location)) return "an empty string";
        if (IsS3(location)) return S3Address.Read(location, out string? fault) is null ? fault : null;
        if (Scheme().Match(location) is { Success: true } scheme) return $"an address that begins with {scheme.Value}";
        return Expand(location) is null ? "a path that begins with an environment variable that is not set" : null;
    }

    /// <summary>Returns the full path of an archive in a directory, or null if the location is invalid or is not a directory.</summary>
    public static string? DirectoryOf(string location) => FindFault(location) is null && !IsS3(location) ? Path.GetFullPath(Expand(location)!) : null;

    /// <summary>Opens an archive, without accessing it yet.</summary>
    /// <exception cref="ArgumentException">The location is not an archive that this application can use.</exception>
    public static IArchive Open(string location, EngineServices? services)
    {
        if (FindFault(location) is { } fault) throw new ArgumentException($"The archive location is invalid: it is {fault}. Specify {Allowed}.");
        if (DirectoryOf(location) is { } directory) return new DirectoryArchive(directory);
        return services?.OpenS3?.Invoke(location)
            ?? throw new ArgumentException(
                "An archive in S3 requires the DEngine.S3 package. "
                + "Add the package, and call AddDEngineS3() on the host's service collection, or WithS3() on EngineServices.");
    }

    private static bool IsS3(string location) => location.StartsWith(S3Address.Scheme, StringComparison.OrdinalIgnoreCase);

    private static string? Expand(string path) => new PathExpansion(Environment.GetEnvironmentVariable).Expand(path);

    /// <summary>Matches a URI scheme of at least two characters, because a single letter is a Windows drive.</summary>
    [GeneratedRegex("^[A-Za-z][A-Za-z0-9+.-]+:/")]
    private static partial Regex Scheme();
}
