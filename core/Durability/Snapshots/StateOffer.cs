using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// A pinned state that peers get as a snapshot in the released format, though no file holds it. Its steps are a first pass, which finds its length and checksum.
/// The snapshots' thread, but for <see cref="Last"/> and what the loop reads when the steps are done.
/// </summary>
internal abstract class StateOffer(LogPosition last) : StoreJob
{
    private volatile int _steps;

    public override bool IsLong => true;

    public LogPosition Last => last;

    /// <summary>Counts the steps that have given no bytes yet, of the first pass and of reads. Any thread.</summary>
    public int Steps
    {
        get => _steps;
        protected set => _steps = value;
    }

    /// <summary>None: the first pass is under way, or has failed.</summary>
    public SnapshotId Id { get; protected set; }

    /// <summary>The read that the system has refused in the first pass; null: none.</summary>
    public string? ReadFailure { get; protected set; }

    /// <summary>The disk space that the first pass must leave free, or 0 for no limit. Set it before the first step.</summary>
    public long FloorBytes { get; set; }

    /// <summary>Whether the first pass has failed for lack of disk space.</summary>
    public bool HasLackedSpace { get; protected set; }

    /// <summary>As <see cref="ISnapshotStorage.Read"/>, with a place of its own for each peer. It gives 0 if a value cannot be read.</summary>
    public abstract int Read(NodeId peer, long offset, Span<byte> bytes);

    /// <summary>Lets go of the state, and ends the first pass.</summary>
    public abstract void Close();
}
