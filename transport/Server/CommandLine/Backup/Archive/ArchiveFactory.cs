using System.CommandLine;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The one place where a command opens an archive.</summary>
internal static class ArchiveFactory
{
    /// <param name="parsed">The parsed command line, which has <c>--from</c> and may have <c>--archive-key</c>.</param>
    /// <param name="task">Shows the warnings, and cancels a wait for the archive when the command is interrupted.</param>
    /// <param name="scratchDirectory">See <see cref="BackupArchive.ScratchDirectory"/>.</param>
    /// <exception cref="CommandFailedException">The location does not name an archive that this binary can use.</exception>
    public static BackupArchive Open(ParseResult parsed, ArchiveTask task, string? scratchDirectory = null)
    {
        try
        {
            return new BackupArchive(parsed.GetValue<string>("--from")!, new EngineServices().WithS3())
            {
                ScratchDirectory = scratchDirectory,
                EncryptionKeyPath = KeyOption.Read(parsed),
                AllowUnencrypted = UnencryptedOption.IsSet(parsed),
                OnWarning = task.Warn,
            }.WithCancellation(task.Interrupted);
        }
        catch (ArgumentException unusable)
        {
            throw new CommandFailedException(ExitCode.UsageError, $"--from: {unusable.Message}");
        }
    }
}
