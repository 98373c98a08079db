namespace DEngine.Core.DiskSpace;

/// <summary>
/// The free-space thresholds of a node's disk (D7). A floor is the number of bytes that one kind of write must leave free. Space is released only by a save,
/// which writes a snapshot or checkpoint and drops the log before it, and a save needs space first. So the writes that free space have lower floors than the
/// writes that use it up. The node therefore never blocks its own recovery from a full disk, although another program's files can.
/// <code>
/// Low                  the node saves early, and keeps less history and log
/// NewData              the node reports a full disk, and a leader rejects all puts
/// WaitingData          a leader rejects a put that would go below this, with the writes before it
/// Deletions            a leader rejects deletions and compactions too
/// LastSaves            a save stops writing pages
/// AdmittedDeletions    the log stops writing deletions
/// 0                    votes, terms, members and a snapshot from the leader have no floor
/// </code>
/// The log stops writing puts at <see cref="AdmittedData"/>, which lies between WaitingData and AdmittedDeletions.
/// The floors are a pure function of these arguments. Those of saves and scratch files depend on the reserve alone, so their writers get them at the start.
/// </summary>
/// <param name="ReserveBytes">
/// The space that new data must leave free in addition to the space for the next save. The fixed part of every floor is proportional to it.
/// </param>
/// <param name="Use">What the node has stored.</param>
/// <param name="LowMarginBytes">The minimum margin of <see cref="Low"/> in addition to the space for two saves.</param>
internal readonly record struct DiskFloors(long ReserveBytes, DiskUsage Use = default, long LowMarginBytes = 0)
{
    public const long DefaultReserveBytes = 8 << 20;

    /// <summary>
    /// The maximum space that the next save needs. A state grows by no more than the size of the log, but pages also receive kept values and tombstones.
    /// </summary>
    public long NextSaveBytes => Use.SnapshotBytes + Use.AwaitedStateBytes
        + (Use.CleaningBytes is null ? Use.UnwrittenBytes + Use.LogBytes : Math.Max(Use.UnwrittenBytes, Use.LogBytes));

    /// <summary>
    /// The floor below which the node saves early. It is one save above <see cref="Urgent"/>, so that a save that begins here ends before new data is rejected.
    /// </summary>
    public long Low => Urgent + NextSaveBytes;

    /// <summary>The floor below which new data is about to be rejected, so that a save is worth its cost even if it frees little.</summary>
    public long Urgent => NextSaveBytes + EmptyingBytes + Math.Max(LowMarginBytes, ReserveBytes + (ReserveBytes / 2));

    /// <summary>
    /// The floor below which the log's thread reports a full disk. The node then rejects new data, raises its alarm, and notifies its leader.
    /// </summary>
    public long NewData => NextSaveBytes + EmptyingBytes + ReserveBytes;

    /// <summary>
    /// The floor for a put together with all the writes that are queued before it. They may cross <see cref="NewData"/>, so that a node that rejects puts also
    /// reports a full disk.
    /// </summary>
    public long WaitingData => NewData - (ReserveBytes / 2);

    /// <summary>
    /// The floor at which the log stops writing puts. It is not above <see cref="WaitingData"/>, because a put that the node has admitted but the log does not
    /// write blocks the deletions after it. While no save can drop any of the log, a put only has to leave space for a save like the last one.
    /// </summary>
    public long AdmittedData =>
        (ReserveBytes / 2) + (Use.CanDropLog ? NextSaveBytes + (EmptyingBytes / 2) : Use.SnapshotBytes > 0 ? Use.SnapshotBytes : NextSaveBytes / 2);

    /// <summary>
    /// The floor for the backlog, which holds compacted entries for a lagging peer. A leader keeps them only while its own checkpoint and one step of
    /// cleaning (rewriting pages to reclaim their dead space) still fit.
    /// </summary>
    public long Backlog => Use.SnapshotBytes + Use.UnwrittenBytes + (Use.CleaningBytes ?? 0) + LastSaves;

    /// <summary>
    /// The floor for the scratch copy of a durable state machine that a leader prepares for a peer. Deletions must still work while that copy exists.
    /// </summary>
    public long TransferCopy => Deletions + ReserveBytes + (ReserveBytes / 2);

    /// <summary>
    /// The floor for deletions, which leaves space for the save that follows them. Their tombstones do not count, because a compaction can drop those before
    /// they are written.
    /// </summary>
    public long Deletions => Use.SnapshotBytes + Use.LogBytes + LastSaves;

    /// <summary>The floor for a save while the free space is not below <see cref="Low"/>. The log continues to grow during the save.</summary>
    public long Saves => ReserveBytes;

    /// <summary>The floor for each file of a backlog. A save may be running at the same time, and uses most of <see cref="Backlog"/>.</summary>
    public long BacklogFiles => ReserveBytes / 2;

    /// <summary>
    /// The floor for the pages of a save while the free space is below <see cref="Low"/>. If they do not fit, the log still has space for the compaction that
    /// drops them.
    /// </summary>
    public long LastSaves => ReserveBytes / 4;

    /// <summary>The floor at which the log stops writing deletions. The log needs this much space to begin a new segment and to store a vote.</summary>
    public long AdmittedDeletions => ReserveBytes / 16;

    /// <summary>The amount of history that a store keeps even on a full disk.</summary>
    public long HistoryBytesMin => Math.Max(1, ReserveBytes / 8);

    /// <summary>The size up to which a backlog does not use space that new data needs.</summary>
    public long SmallBacklogBytes => ReserveBytes / 4;

    /// <summary>
    /// How much log a node with a database keeps on a low disk, although its newest save covers it. Without it, a peer that has missed one deletion would need
    /// a second copy of the database, which does not fit on a full disk. Every node keeps it, because any of them may be the next leader.
    /// </summary>
    public long RetainedLogBytes => Use.HasDeferredWrites ? ReserveBytes / 2 : 0;

    /// <summary>
    /// The space that emptying a full store needs in addition to a save: one step of cleaning pages. A store that saves full snapshots needs space for the
    /// deletions instead. A database also needs space for its own log.
    /// </summary>
    private long EmptyingBytes => (Use.HasDeferredWrites ? 2 * ReserveBytes : 0)
        + (Use.CleaningBytes ?? (Use.HasStore ? Math.Min(ReserveBytes + (ReserveBytes / 2), NextSaveBytes / 4) : 0));
}
