using System.Runtime.InteropServices;

namespace DEngine.Platform;

/// <summary>On Linux, .NET aborts the process at its first use of cryptography if it finds no OpenSSL. So code that needs cryptography asks here first.</summary>
internal static class OpenSsl
{
    private const string VersionVariable = "DOTNET_OPENSSL_VERSION_OVERRIDE";

    private static readonly Lazy<bool> Missing = new(FindMissing);

    /// <summary>The first call loads the library.</summary>
    public static bool IsMissing => Missing.Value;

    /// <summary>The reason for a refusal, as a clause.</summary>
    public static string Needed(string purpose) =>
        $"{purpose} needs OpenSSL, and libssl.so.3 cannot be loaded. Install OpenSSL 3 (the package libssl3 or openssl-libs), or set {VersionVariable}=4 for OpenSSL 4";

    private static bool FindMissing()
    {
        // A runtime that a distribution has built is named after it, and is linked to the OpenSSL that it has.
        if (!OperatingSystem.IsLinux() || !RuntimeInformation.RuntimeIdentifier.StartsWith("linux-", StringComparison.Ordinal)) return false;
        string?[] versions = [Environment.GetEnvironmentVariable(VersionVariable), "3", "1.1", Environment.Version.Major > 10 ? "4" : null];
        return !versions.Any(version => !string.IsNullOrEmpty(version) && NativeLibrary.TryLoad($"libssl.so.{version}", out _));
    }
}
