using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// An offer: a snapshot that a leader generates from a pinned version of its state while it sends it, so that no file holds it. Peers receive the
/// same bytes as they would from a snapshot file. The job's steps make a first pass over the bytes, which determines their length and checksum. Use
/// it only on the snapshot thread, except for <see cref="Last"/> and the results that the event loop reads after the steps are done.
/// </summary>
internal abstract class StateOffer(LogPosition last) : StoreJob
{
    private volatile int _steps;

    public override bool IsLong => true;

    public LogPosition Last => last;

    /// <summary>Counts the steps, of the first pass and of reads, that have not produced any bytes yet. Thread-safe.</summary>
    public int Steps
    {
        get => _steps;
        protected set => _steps = value;
    }

    /// <summary>The ID of the snapshot, or the default value if the first pass is in progress or has failed.</summary>
    public SnapshotId Id { get; protected set; }

    /// <summary>A description of a read that failed with an I/O error in the first pass, or null if there was none.</summary>
    public string? ReadFailure { get; protected set; }

    /// <summary>The disk space that the first pass must leave free, or 0 for no limit. Set it before the first step.</summary>
    public long FloorBytes { get; set; }

    /// <summary>Whether the first pass has failed for lack of disk space.</summary>
    public bool HasLackedSpace { get; protected set; }

    /// <summary>Reads like <see cref="ISnapshotStorage.Read"/>, with a separate position for each peer. Returns 0 if a value cannot be read.</summary>
    public abstract int Read(NodeId peer, long offset, Span<byte> bytes);

    /// <summary>Releases the state, and ends the first pass.</summary>
    public abstract void Close();
}
