using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Stores a node's snapshots. At any time, at most one snapshot is being written and at most one is being received. Only one thread calls the storage at a
/// time, and calls may block.
/// </summary>
internal interface ISnapshotStorage : IDisposable
{
    /// <summary>
    /// The result of <see cref="Read"/> when it has only verified a portion of the data before the requested bytes, and must be called again.
    /// </summary>
    const int ReadGoesOn = -1;

    /// <summary>
    /// Sets whether a snapshot may use the space that is reserved for the log. This is allowed when the log is full and only a snapshot can free space for it.
    /// </summary>
    bool MayUseReserve
    {
        set
        {
        }
    }

    /// <summary>Finds the newest complete snapshot, and cleans up what an earlier process left partly written. Call it once, before any other member.</summary>
    /// <returns>The snapshot's ID, or the default value if there is no snapshot.</returns>
    SnapshotId Open();

    /// <summary>Passes every piece of a snapshot to <paramref name="restore"/>, in order.</summary>
    /// <returns>The ID of the snapshot as it was read, after any flipped bits have been repaired.</returns>
    /// <exception cref="StorageDamagedException">The snapshot is corrupted.</exception>
    /// <exception cref="InvalidDataException">A different version wrote the snapshot.</exception>
    SnapshotId Load(SnapshotId snapshot, SnapshotRestore restore);

    /// <summary>Returns the newest complete snapshot that is older than the given one, or the default value if there is none.</summary>
    SnapshotId OlderThan(SnapshotId snapshot);

    /// <summary>Durably takes a corrupted snapshot out of use. Its data is kept for inspection.</summary>
    void SetAside(SnapshotId snapshot);

    /// <summary>Durably removes a snapshot, so that startup cannot find it. Does nothing if the snapshot does not exist.</summary>
    void Remove(SnapshotId snapshot);

    /// <summary>Starts writing a snapshot. Any snapshot that was still being written is discarded.</summary>
    /// <param name="last">The position of the last entry that the snapshot includes.</param>
    /// <param name="level">The feature level that a reader must support.</param>
    /// <exception cref="DiskFullException">The disk is full. Nothing of the snapshot remains.</exception>
    void BeginWrite(LogPosition last, FeatureLevel level = default);

    /// <summary>Writes the next piece.</summary>
    /// <exception cref="DiskFullException">The disk is full. The caller must discard the snapshot with <see cref="DropWrite"/>.</exception>
    void Write(SnapshotSection section, ReadOnlySpan<byte> piece);

    /// <summary>Completes the snapshot. On return, both its content and its name are durable.</summary>
    /// <exception cref="DiskFullException">The disk is full. The caller must discard the snapshot with <see cref="DropWrite"/>.</exception>
    SnapshotId FinishWrite();

    /// <summary>Removes what has been written so far.</summary>
    void DropWrite();

    /// <summary>
    /// Reads the raw bytes of a snapshot, to send them to a peer. Corrupted bytes are never returned: the checksums are verified up to the end of the requested
    /// range.
    /// </summary>
    /// <remarks>A read at offset 0, even an empty one, restarts the verification from the beginning.</remarks>
    /// <returns>
    /// The number of bytes read, which is less than requested at the end of the snapshot; 0 if the snapshot no longer exists; or <see cref="ReadGoesOn"/>.
    /// </returns>
    /// <exception cref="StorageDamagedException">The snapshot is corrupted in or before the requested range.</exception>
    int Read(SnapshotId snapshot, long offset, Span<byte> bytes);

    /// <summary>
    /// Rereads the next piece of the retained snapshots, and verifies its checksums. A corrupted snapshot that startup could still need is left in place until
    /// a newer one is durable. Any other corrupted snapshot is set aside.
    /// </summary>
    /// <param name="bytesMax">The number of bytes to read, at least 1. A chunk is always read in full, even if it is longer.</param>
    ScrubStep Scrub(int bytesMax) => ScrubStep.Nothing;

    /// <summary>Gets whether the older snapshots use so much disk space that they are not worth keeping.</summary>
    bool AreOlderCostly => false;

    /// <summary>Gets the number of errors that <see cref="Load"/> has repaired so far.</summary>
    int Repairs => 0;

    /// <summary>Starts receiving a snapshot, or resumes an earlier attempt, even one by an earlier process.</summary>
    /// <returns>The number of bytes that have already been received.</returns>
    /// <exception cref="DiskFullException">The disk is full. Nothing of the snapshot remains.</exception>
    long BeginReceive(SnapshotId snapshot);

    /// <summary>Appends bytes to those that have already been received.</summary>
    /// <exception cref="DiskFullException">The disk is full. None of the bytes count as received, and the call may be retried.</exception>
    void Receive(ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Verifies the next portion of a completely received snapshot, and passes its pieces to <paramref name="restore"/>. After the last portion, it makes the
    /// snapshot durable under its final name. Call it repeatedly with the same restore until it finishes. Another call to <see cref="BeginReceive"/> abandons
    /// the verification.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// The disk has no space for the snapshot's name. The snapshot may be verified again from the beginning, with a new restore.
    /// </exception>
    SnapshotCheck FinishReceive(SnapshotRestore restore);

    /// <summary>
    /// Records that the node has adopted a received snapshot. Until this method or <see cref="Remove"/> is called, the node's log may still depend on the
    /// previous snapshot (K2).
    /// </summary>
    void Keep(SnapshotId snapshot)
    {
    }

    /// <summary>Removes the received part of a snapshot that ends before an index. Receiving that snapshot then has to start again.</summary>
    void DropReceivedBefore(long index);

    /// <summary>Frees disk space by removing everything that startup does not need.</summary>
    void MakeRoom() => Retain(1);

    /// <summary>Removes all complete snapshots except the newest <paramref name="count"/>, and does the same for those that were set aside.</summary>
    void Retain(int count);
}
