namespace DEngine.Server.CommandLine.Archive;

/// <summary>The one place where a command opens an archive.</summary>
internal static class ArchiveFactory
{
    /// <param name="location">What <c>--from</c> says.</param>
    /// <param name="scratchDirectory">See <see cref="BackupArchive.ScratchDirectory"/>.</param>
    /// <exception cref="CommandFailedException">The text names no archive that this program can use.</exception>
    public static BackupArchive Open(string location, string? scratchDirectory = null)
    {
        try
        {
            return new BackupArchive(location, new EngineServices().WithS3()) { ScratchDirectory = scratchDirectory };
        }
        catch (ArgumentException unusable)
        {
            throw new CommandFailedException(ExitCode.WrongUse, $"--from: {unusable.Message}");
        }
    }
}
