namespace DEngine.Platform;

/// <summary>
/// Provides a home directory for a user that has none. On Linux, .NET looks for the user's certificates in the home directory whenever it builds a chain, and
/// throws if there is no home directory. Containers often run under such a user ID. .NET has no setting for this, so the process is given a home directory that
/// it only reads.
/// </summary>
internal static class HomeDirectory
{
    private const string Variable = "HOME", Root = "/";

    /// <summary>Sets a home directory if the user has none. Call it before the first use of TLS.</summary>
    public static void Ensure()
    {
        if (!OperatingSystem.IsLinux() || !string.IsNullOrEmpty(Environment.GetEnvironmentVariable(Variable))) return;

        // Except in its certificate stores, .NET falls back to the root directory when it cannot find a home directory.
        if (Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify) is "" or Root)
            Environment.SetEnvironmentVariable(Variable, Root);
    }
}
