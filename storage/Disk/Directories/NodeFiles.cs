using DEngine.Storage.Migration;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;

namespace DEngine.Storage.Directories;

/// <summary>Distinguishes a node's files from those that an operator keeps next to them, such as identity.pem or snapshot-monday.snap.</summary>
internal static class NodeFiles
{
    private const int NumberDigits = 16;

    /// <summary>
    /// Whether the name is that of a node's data file in any release, or of a leftover from a restore. The lock file, the startup reserve and the markers of an
    /// unfinished restore or recovery are not included.
    /// </summary>
    public static bool Includes(string name) =>
        name is "identity" or "identity.new" or "identity.again" or "identity.own-log"
            or "identity.own-log-used" or "log-was-taken-away" or UnsyncedLossMarker.Name
        || IsRestoreLeftover(name) || IsNumbered(name, "wal-") || IsNumbered(name, "snapshot-") || Pages.PageName.IsScratch(name)
        || name.StartsWith(HardStateFile.Name, StringComparison.Ordinal) || name.StartsWith("faster-log.", StringComparison.Ordinal)
        || name.StartsWith(StagedFiles.Prefix, StringComparison.Ordinal);

    /// <summary>
    /// Whether a file was left by an interrupted restore. Releases up to 0.3.0 did not mark a restore, so only these files show that one was interrupted.
    /// </summary>
    public static bool IsRestoreLeftover(string name) => name is SnapshotName.New or "values.scratch" || SnapshotName.IsPart(name);

    public static bool IsCompleteSnapshot(string name) => SnapshotName.TryParse(name, out _) || SnapshotName.TryParseTemporary(name, out _);

    private static bool IsNumbered(string name, string prefix) =>
        name.StartsWith(prefix, StringComparison.Ordinal) && name.Skip(prefix.Length).TakeWhile(char.IsAsciiHexDigitLower).Count() == NumberDigits;
}
