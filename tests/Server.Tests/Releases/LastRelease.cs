namespace DEngine.Server.Tests.Releases;

/// <summary>The only release that can share a cluster with the current code. .ci/build-released.sh builds its programs.</summary>
internal static class LastRelease
{
    public const string Version = "0.8.0", Level = "0.8", Commit = "e0f1fc59";

    private static readonly string Folder = Environment.GetEnvironmentVariable("DENGINE_RELEASES") ?? "";

    public static bool IsBuilt => Folder.Length > 0;

    public static string Server => Path.Combine(Folder, Version, "dengine");

    /// <summary>Gets the path of tests/golden/node, compiled against the release's libraries.</summary>
    public static string GoldenNode => Path.Combine(Folder, $"{Version}-node", "golden-node");
}
