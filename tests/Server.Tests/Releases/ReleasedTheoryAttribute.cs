namespace DEngine.Server.Tests.Releases;

/// <summary>A test that runs the servers of earlier releases, and is skipped with a reason if they are not built.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ReleasedTheoryAttribute : TheoryAttribute
{
    private static readonly string Folder = Environment.GetEnvironmentVariable("DENGINE_RELEASES") ?? "";

    public bool NeedsSmallDisk { get; set; }

    public override string? Skip =>
        Folder.Length == 0 ? "DENGINE_RELEASES names no folder with released servers; `make release-check PARTS=update` builds them."
        : NeedsSmallDisk ? Processes.SmallDisk.Missing : null;

    /// <param name="release">The release's version, such as 0.2.0.</param>
    public static string ProgramOf(string release) => Path.Combine(Folder, release, "dengine");
}
