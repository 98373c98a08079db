using DEngine.Core.Log;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Persistence;

/// <summary>
/// The seam for anything that keeps a node's log and hard state: the write-ahead log, the memory log, a user's own. Judged by the public
/// conformance suite (DEngine.Testing). Called by one thread at a time; in production that is the disk thread, so calls may block.
/// </summary>
public interface ILogStorage : IDisposable
{
    /// <summary>
    /// Reads everything back, once, before any other call. Calls <paramref name="onEntry"/> for each surviving entry in order of index.
    /// </summary>
    /// <param name="onEntry">Owns the entry and its payload from then on.</param>
    /// <param name="snapshot">
    /// Where the newest whole snapshot ends; the origin: there is none. Of a damaged log nothing is missing that the snapshot has.
    /// </param>
    /// <returns>The hard state as last made durable, and what recovery found on the way.</returns>
    /// <exception cref="StorageDamagedException">Something that was once durable cannot be read. Nothing has been changed on disk.</exception>
    LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default);

    /// <summary>
    /// Writes a batch: drop of a prefix, hard state, truncation, entries. Not durable before <see cref="Sync"/>. After a crash in between, what is found is
    /// as if a prefix of the batch's parts (truncation and first entry count as one part; the hard state is one part; a prefix may be
    /// there still although it was dropped) had been written.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// No room. Nothing of this batch counts as written; earlier batches are not touched; may be tried again.
    /// </exception>
    /// <exception cref="IOException">The device failed. The storage must not be used again.</exception>
    void Write(PersistBatch batch);

    /// <summary>Makes everything written durable. A failure is final: after it, nothing may be assumed about what was written (D6, BUGS D12).</summary>
    /// <exception cref="IOException">The device failed. The storage must not be used again.</exception>
    void Sync();

    /// <summary>
    /// Ends its use in order: everything written is durable, and the next opening can tell that nothing has been lost. Call nothing but Dispose after it.
    /// </summary>
    /// <exception cref="DiskFullException">Everything is durable, and there is no room to say so: the next opening takes the worst for it.</exception>
    /// <exception cref="IOException">The device failed.</exception>
    void Finish() => Sync();

    /// <summary>Bytes that the device has free, as far as can be told.</summary>
    long FreeBytes => long.MaxValue;

    /// <summary>Gives back the room of what is kept for later use, or has been dropped and is still on the device: there is little left.</summary>
    /// <exception cref="IOException">The device failed. The storage must not be used again.</exception>
    void GiveBack()
    {
    }

    /// <summary>
    /// Reads the next piece of what is durable again and compares it with its checksums; puts right what can be, durably before it returns. Changes nothing
    /// that a crash in between could show.
    /// </summary>
    /// <param name="bytesMax">How much to read; 1 and up. One record is read whole however long it is.</param>
    /// <exception cref="IOException">The device failed at putting something right. The storage must not be used again. A read that the system refuses is no
    /// failure, and no damage either: the next pass tries it again.</exception>
    ScrubStep Scrub(int bytesMax) => ScrubStep.Nothing;
}

/// <summary>What <see cref="ILogStorage.Open"/> found.</summary>
/// <param name="HardState">Last durable term and vote; default for a new node.</param>
/// <param name="LastPosition">Position of the last entry, or <see cref="LogPosition.Origin"/>.</param>
/// <param name="IsNew">Nothing had ever been written here.</param>
/// <param name="TornBytes">Bytes of a torn tail that were dropped; 0 after a clean stop.</param>
/// <param name="Recovery">Why the log may lack what this node has acknowledged; written down until <see cref="PersistBatch.Recovery"/> says that it is
/// over.</param>
/// <param name="Repairs">Places in which a bit had turned over, or the like, put right from what the log itself knows.</param>
/// <param name="Damage">What of the log cannot be read any more, for people; empty: nothing.</param>
/// <param name="Pieces">
/// What else can be read of a damaged log, in pieces without gaps. They do not count for this node, and others may ask for them. Null: nothing.
/// </param>
/// <param name="MayBeFilled">
/// Nothing is missing but what damage has taken, and the last piece is what the log ended with. With what was before it (<see cref="PersistBatch.Fills"/>)
/// the log is what it was.
/// </param>
/// <param name="DroppedBefore">Entries before this index have been given up because a durable snapshot covers them: without one that does, part of the
/// directory is gone, and the node must not count. 0 or 1: there are none. A log that is emptied for a snapshot has nothing else left that says so.</param>
/// <param name="Committed">Every entry up to this index was known to be committed (<see cref="PersistBatch.Committed"/>), and is there or covered by a
/// snapshot. May be less than the node had known. 0: not known.</param>
public readonly record struct LogRecovery(
    HardState HardState, LogPosition LastPosition, bool IsNew, long TornBytes, RecoveryReason Recovery = RecoveryReason.None,
    int Repairs = 0, string Damage = "", IReadOnlyList<IReadOnlyList<Entry>>? Pieces = null, bool MayBeFilled = false, long DroppedBefore = 0,
    long Committed = 0)
{
    /// <summary>What the log ended with, behind the last gap, where peers may fill what precedes it; null: they may not.</summary>
    public IReadOnlyList<Entry>? Behind => MayBeFilled ? Pieces![^1] : null;

    /// <summary>
    /// The index at which the log ended when a start cut it for a lost snapshot, if it lacked nothing then and has got no entry since. 0: it is not such a log.
    /// </summary>
    internal long WholeBeforeCut { get; init; }
}

/// <summary>Part of a log that was once durable can no longer be read. The message names file, offset and what to do.</summary>
public sealed class StorageDamagedException(string message) : IOException(message)
{
    /// <summary>The system has refused the read, so the bytes may be sound. The caller fails or tries again later, and changes nothing on disk.</summary>
    internal bool IsReadFailure { get; init; }
}

/// <summary>What was found belongs to another data directory. The log has not been changed. The message names both, and what to do.</summary>
public sealed class ForeignStorageException(string message) : IOException(message);

/// <summary>The device has no room for what was to be written. Nothing already written was touched (D7).</summary>
public sealed class DiskFullException(string message, Exception? inner = null) : IOException(message, inner);
