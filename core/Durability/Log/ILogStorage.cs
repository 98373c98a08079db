using DEngine.Core.Log;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Persistence;

// A failed sync is final (D6).
/// <summary>
/// Stores a node's Raft log and hard state. Implement this interface for custom log storage, and verify the implementation with the conformance suite in
/// DEngine.Testing.
/// </summary>
/// <remarks>
/// <para>
/// Only one thread calls the storage at a time. In production that is the disk thread, so calls may block.
/// </para>
/// <para>
/// Only <see cref="Open"/>, <see cref="Write"/>, <see cref="Sync"/> and <c>Dispose</c> are required. A storage can ignore the <c>snapshot</c> parameter of
/// <see cref="Open"/>, and the members of <see cref="PersistBatch"/> that <see cref="Write"/> does not mention. See docs/guides/own-log.md.
/// </para>
/// </remarks>
public interface ILogStorage : IDisposable
{
    /// <summary>
    /// Reads the stored log, and calls <paramref name="onEntry"/> for each surviving entry in index order. Called once, before any other member.
    /// </summary>
    /// <param name="onEntry">Receives each entry, and takes ownership of the entry and its payload, so give each entry its own buffer.</param>
    /// <param name="snapshot">
    /// The position at which the newest complete snapshot ends, or <see cref="LogPosition.Origin"/> if there is none. Corrupted entries that the snapshot
    /// covers do not count as missing.
    /// </param>
    /// <returns>The last durable hard state, and what recovery found in the log. Everything that is returned must survive the next crash.</returns>
    /// <remarks>
    /// Only the storage can detect that its log belongs to another data directory, or is an outdated copy. Its factory gets a <c>DirectoryLife</c>, which is
    /// <c>LogStorageContext.Incarnation</c> on an embedded node. Store its <c>Directory</c> and <c>Incarnation.Starts</c> durably before this method returns.
    /// The log belongs to another directory if the stored <c>Directory</c> differs. It is outdated if the stored <c>Starts</c> is less than <c>InLog</c>. In
    /// that case, store <see cref="RecoveryReason.Superseded"/>, and return it as <see cref="LogRecovery.Recovery"/>.
    /// </remarks>
    /// <exception cref="StorageDamagedException">
    /// Data that was once durable cannot be read. Nothing was changed on disk. Never return a shorter log as if it were complete.
    /// </exception>
    /// <exception cref="ForeignStorageException">The log belongs to another data directory. Nothing was changed on disk.</exception>
    LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default);

    /// <summary>
    /// Writes a batch in this order: the removal of a log prefix, the hard state, the truncation, and the entries. The batch is not durable until
    /// <see cref="Sync"/> returns.
    /// </summary>
    /// <param name="batch">
    /// The changes. The node reuses the batch after this method returns, so do not keep a reference to it. Payloads never change, and can be kept.
    /// </param>
    /// <remarks>
    /// <para>A part of the batch that is null leaves the stored value unchanged. Apply the others in this order:</para>
    /// <list type="number">
    /// <item>
    /// <see cref="PersistBatch.DropBefore"/>: remove the entries before this index. They may be deleted later, but must count as absent in step 4.
    /// </item>
    /// <item><see cref="PersistBatch.HardState"/> and <see cref="PersistBatch.Recovery"/>: replace the stored values.</item>
    /// <item><see cref="PersistBatch.TruncateFrom"/>: remove the entries from this index on. The index can be beyond the end of the log.</item>
    /// <item>
    /// <see cref="PersistBatch.Entries"/>: append them. If the log is empty, they can start at any index. Otherwise they must directly follow the last entry.
    /// </item>
    /// </list>
    /// <para>After any batch that is not <see cref="PersistBatch.IsEmpty"/>, <see cref="LogRecovery.IsNew"/> must be false.</para>
    /// <para>
    /// The storage must also track <see cref="LogRecovery.DroppedBefore"/>, even when no entries are left. It starts at 0, and it can decrease. If
    /// <see cref="PersistBatch.DropBefore"/> is set, it becomes the larger of that and its current value. After a truncation with
    /// <see cref="PersistBatch.RestartsAfter"/> greater than 0, it becomes <c>RestartsAfter + 1</c>. When an entry is appended to an empty log, it becomes the
    /// index of that entry, even if that is lower, because a node that has lost its snapshot receives earlier entries again.
    /// </para>
    /// <para>
    /// A crash may lose writes that were not synced, but only from the end: the log must look as if only a prefix of the batches' parts had been written. The
    /// hard state is one part, and the truncation and the first entry together are one part. A removed log prefix may still be present.
    /// </para>
    /// <para>
    /// Two parts are optional. Storing <see cref="PersistBatch.Committed"/> lets a restarted node apply committed entries before it hears from a leader.
    /// <see cref="PersistBatch.Fills"/> repair a corrupted log from peers, and a storage that never sets <see cref="LogRecovery.MayBeFilled"/> receives none.
    /// </para>
    /// </remarks>
    /// <exception cref="InvariantViolationException">The entries do not directly follow the last entry of the log. Nothing was changed.</exception>
    /// <exception cref="DiskFullException">
    /// The disk is full. No part of this batch counts as written, and earlier batches are unaffected. The node retries the write later.
    /// </exception>
    /// <exception cref="IOException">The device failed, which stops the node. The storage must not be used again.</exception>
    void Write(PersistBatch batch);

    /// <summary>
    /// Makes all earlier writes durable (fsync). With the <c>DiskFirst</c> persistence strategy, the node acknowledges nothing before this method returns. A
    /// failure is permanent: after it, nothing can be assumed about what was written, so never retry a failed fsync.
    /// </summary>
    /// <exception cref="IOException">The device failed, which stops the node. The storage must not be used again.</exception>
    void Sync();

    /// <summary>
    /// Shuts the storage down cleanly: makes all writes durable, so that the next <see cref="Open"/> can tell that nothing was lost. Only <c>Dispose</c> may be
    /// called afterward. The default implementation calls <see cref="Sync"/>.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// All writes are durable, but there is no space to record the clean shutdown. The next <see cref="Open"/> treats it as a crash.
    /// </exception>
    /// <exception cref="IOException">The device failed.</exception>
    void Finish() => Sync();

    /// <summary>
    /// Gets an estimate of the free space on the device, in bytes, so that the node can reject new data before the device is full. The default implementation
    /// returns <see cref="long.MaxValue"/>.
    /// </summary>
    long FreeBytes => long.MaxValue;

    /// <summary>Releases disk space that is kept for reuse, or that removed entries still occupy. Called when the device is low on space.</summary>
    /// <exception cref="IOException">The device failed. The storage must not be used again.</exception>
    void GiveBack()
    {
    }

    /// <summary>
    /// Rereads the next part of the durable data, verifies its checksums, and repairs what it can. Repairs are durable before the method returns, and a crash
    /// during the call must not change the log's contents.
    /// </summary>
    /// <param name="bytesMax">The number of bytes to read, at least 1. A record is always read in full, even if it is longer.</param>
    /// <exception cref="IOException">
    /// The device failed during a repair. The storage must not be used again. A read that the operating system rejects counts as neither a failure nor
    /// corruption: the next pass retries it.
    /// </exception>
    ScrubStep Scrub(int bytesMax) => ScrubStep.Nothing;
}

/// <summary>The result of <see cref="ILogStorage.Open"/>: the stored hard state, and the condition of the log.</summary>
/// <param name="HardState">The last durable term and vote, or the default value for a new node.</param>
/// <param name="LastPosition">The position of the last entry, or <see cref="LogPosition.Origin"/> if there is none.</param>
/// <param name="IsNew">Whether the storage has never been written to.</param>
/// <param name="TornBytes">The number of bytes discarded from an incomplete (torn) write at the end of the log; 0 after a clean shutdown.</param>
/// <param name="Recovery">
/// The reason why the log may be missing entries that this node acknowledged. The storage must keep reporting it until a batch sets
/// <see cref="PersistBatch.Recovery"/> to <see cref="RecoveryReason.None"/>.
/// </param>
/// <param name="Repairs">The number of errors, such as flipped bits, that were repaired from the log's own data.</param>
/// <param name="Damage">A human-readable description of the parts of the log that can no longer be read, or an empty string if there are none.</param>
/// <param name="Pieces">
/// The entries that can still be read from a corrupted log, grouped into sequences without gaps, or null if there are none. This node does not treat them as
/// part of its Raft log, but other nodes may request them to repair their own logs.
/// </param>
/// <param name="MayBeFilled">
/// Whether a corrupted log can be fully restored by writing its missing entries (<see cref="PersistBatch.Fills"/>). That is so if only the corrupted entries
/// are missing, and the readable entries (<paramref name="Pieces"/>) reach the original end of the log.
/// </param>
/// <param name="DroppedBefore">
/// The index before which entries were removed because a durable snapshot covered them; 0 or 1 if none were removed. If that snapshot is missing, part of the
/// data directory is lost, and the node must not count toward a quorum. If the snapshot replaced every log entry, this value is the only evidence that the
/// snapshot existed. <see cref="ILogStorage.Write"/> describes how to track it.
/// </param>
/// <param name="Committed">
/// The index up to which the log is known to be committed at startup, or 0 if unknown. All entries up to it are in the log or covered by a snapshot. Later
/// entries may be committed too, because the storage need not save every update of the commit index (<see cref="PersistBatch.Committed"/>).
/// </param>
public readonly record struct LogRecovery(
    HardState HardState, LogPosition LastPosition, bool IsNew, long TornBytes, RecoveryReason Recovery = RecoveryReason.None,
    int Repairs = 0, string Damage = "", IReadOnlyList<IReadOnlyList<Entry>>? Pieces = null, bool MayBeFilled = false, long DroppedBefore = 0,
    long Committed = 0)
{
    /// <summary>
    /// Gets the readable entries after the last gap in a corrupted log, or null if the log cannot be restored by fetching the missing entries from peers
    /// (<see cref="MayBeFilled"/> is false).
    /// </summary>
    public IReadOnlyList<Entry>? EntriesAfterGap => MayBeFilled ? Pieces![^1] : null;

    /// <summary>
    /// The index at which the log ended when startup truncated it because of a lost snapshot, provided that the log was complete then and has received no entry
    /// since. Otherwise, 0.
    /// </summary>
    internal long CompleteThroughBeforeTruncation { get; init; }
}

/// <summary>The exception that is thrown when stored data that was once durable is corrupted or can no longer be read.</summary>
/// <param name="message">The error message, which names the file and the offset, and says what to do.</param>
public sealed class StorageDamagedException(string message) : IOException(message)
{
    /// <summary>
    /// Whether the operating system failed the read, so that the bytes may be intact. The caller must fail or retry later, and must not change anything on
    /// disk.
    /// </summary>
    internal bool IsReadFailure { get; init; }
}

/// <summary>The exception that is thrown when the stored data belongs to a different data directory. The log was not changed.</summary>
/// <param name="message">The error message, which names both directories, and says what to do.</param>
public sealed class ForeignStorageException(string message) : IOException(message);

/// <summary>The exception that is thrown when the device has no space for a write. Data that was already written is unaffected.</summary>
/// <param name="message">The error message.</param>
/// <param name="inner">The exception that caused this one, or null.</param>
public sealed class DiskFullException(string message, Exception? inner = null) : IOException(message, inner);
