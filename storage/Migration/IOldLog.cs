using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Migration;

/// <summary>A log of release 0.1.0-preview.</summary>
internal interface IOldLog
{
    /// <summary>Reads the records in the order in which they were written. Changes nothing, keeps no entry, and may be called again.</summary>
    /// <exception cref="InvalidDataException">
    /// The log is corrupted. The message is a clause that <see cref="DirectoryMigration"/> inserts into its own message.
    /// </exception>
    OldLogEnd Read(Action<OldChange> onChange);

    /// <summary>Creates a log of the same kind in the current format, without opening it.</summary>
    ILogStorage CreateSuccessor(IDisk target, NodeIdentity owner);
}

/// <summary>What one record does to the entries of a log.</summary>
/// <param name="CutFrom">Entries from this index on are removed.</param>
/// <param name="Entry">The entry that is appended after the truncation, or null if there is none.</param>
/// <param name="IsAfterGap">Whether lost records precede the entry, and may have replaced the entries before it.</param>
internal readonly record struct OldChange(long CutFrom, Entry? Entry = null, bool IsAfterGap = false);

/// <summary>What a log holds in addition to its entries.</summary>
/// <param name="HardState">Term and vote.</param>
/// <param name="Recovery">Why the log may lack entries that the node has acknowledged.</param>
/// <param name="DroppedBefore">A snapshot has taken the place of the entries before this index.</param>
internal readonly record struct OldLogEnd(HardState HardState, RecoveryReason Recovery, long DroppedBefore);
