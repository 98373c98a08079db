using System.Runtime.InteropServices;

namespace DEngine.Platform;

/// <summary>
/// Detects whether OpenSSL is missing. On Linux, .NET aborts the process at its first use of cryptography if it finds no OpenSSL, so code that needs
/// cryptography checks here first.
/// </summary>
internal static class OpenSsl
{
    private const string VersionVariable = "DOTNET_OPENSSL_VERSION_OVERRIDE";

    private static readonly Lazy<bool> Missing = new(FindMissing);

    /// <summary>Whether OpenSSL cannot be loaded. The first call loads the library.</summary>
    public static bool IsMissing => Missing.Value;

    /// <summary>Returns a clause for an error message, which says that the given purpose needs OpenSSL.</summary>
    public static string Needed(string purpose) =>
        $"{purpose} needs OpenSSL, and libssl.so.3 cannot be loaded. "
        + $"Install OpenSSL 3 (the package libssl3 or openssl-libs), or set {VersionVariable}=4 for OpenSSL 4";

    private static bool FindMissing()
    {
        // A runtime that a Linux distribution has built is named after that distribution, and is linked against its OpenSSL.
        if (!OperatingSystem.IsLinux() || !RuntimeInformation.RuntimeIdentifier.StartsWith("linux-", StringComparison.Ordinal)) return false;
        string?[] versions = [Environment.GetEnvironmentVariable(VersionVariable), "3", "1.1", Environment.Version.Major > 10 ? "4" : null];
        return !versions.Any(version => !string.IsNullOrEmpty(version) && NativeLibrary.TryLoad($"libssl.so.{version}", out _));
    }
}
