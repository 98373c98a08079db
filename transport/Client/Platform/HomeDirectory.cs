namespace DEngine.Platform;

/// <summary>
/// On Linux, .NET looks for the user's certificates in the home directory whenever it builds a chain, and throws if the user has none. A container often runs
/// under such a user id. .NET has no setting for that, so the process gets a home that it only reads.
/// </summary>
internal static class HomeDirectory
{
    private const string Variable = "HOME", Root = "/";

    /// <summary>Call it before the first use of TLS. It changes nothing for a user that has a home.</summary>
    public static void Ensure()
    {
        if (!OperatingSystem.IsLinux() || !string.IsNullOrEmpty(Environment.GetEnvironmentVariable(Variable))) return;

        // Everywhere but in its certificate stores, .NET takes the root for a home that it cannot find.
        if (Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify) is "" or Root)
            Environment.SetEnvironmentVariable(Variable, Root);
    }
}
