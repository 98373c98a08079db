using System.CommandLine;

namespace DEngine.Server.CommandLine.Snapshots;

/// <summary>The <c>snapshot</c> command, which handles backups of a whole cluster.</summary>
internal static class SnapshotCommand
{
    public static Command Build(Terminal terminal) => new("snapshot", "Back up a cluster, inspect a backup, or restore a backup to a new cluster")
    {
        new SnapshotSaveCommand(terminal).Build(),
        new SnapshotRestoreCommand(terminal).Build(),
        new SnapshotInspectCommand(terminal).Build(),
    };
}
