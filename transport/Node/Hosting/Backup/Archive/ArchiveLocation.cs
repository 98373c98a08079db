using System.Text.RegularExpressions;
using DEngine.Configuration.Loading;
using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>Reads the text that names an archive, for <c>backup.to</c> and for every command. No message repeats an address, because it may hold a secret.</summary>
internal static partial class ArchiveLocation
{
    public const string Allowed = "a directory, or s3://BUCKET/PREFIX";

    /// <summary>What is wrong with the text, as a noun phrase; null: nothing.</summary>
    public static string? FindFault(string location)
    {
        if (string.IsNullOrWhiteSpace(location)) return "an empty string";
        if (IsS3(location)) return S3Address.Read(location, out string? fault) is null ? fault : null;
        if (Scheme().Match(location) is { Success: true } scheme) return $"an address that begins with {scheme.Value}";
        return Expand(location) is null ? "a path that begins with an environment variable that is not set" : null;
    }

    /// <summary>The full path of an archive in a directory; null: the text names none.</summary>
    public static string? DirectoryOf(string location) => FindFault(location) is null && !IsS3(location) ? Path.GetFullPath(Expand(location)!) : null;

    /// <summary>Contacts nothing yet.</summary>
    /// <exception cref="ArgumentException">The text names no archive that this program can use.</exception>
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

    /// <summary>One letter is a drive of Windows.</summary>
    [GeneratedRegex("^[A-Za-z][A-Za-z0-9+.-]+:/")]
    private static partial Regex Scheme();
}
