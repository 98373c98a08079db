namespace DEngine.Core.DiskSpace;

/// <summary>
/// The plan for a node's disk (D7): a ladder of floors. A floor is the number of bytes that one kind of write has to leave free. Space comes back only with a
/// save, which writes a snapshot or checkpoint and drops the log before it, and a save needs space first. So each remedy has a lower floor than the writes that
/// it remedies. The node never blocks its own way out, although another program's files can.
/// <code>
/// Low                  the node saves early, and keeps less history and log
/// NewData              the node reports a full disk, and a leader refuses all puts
/// WaitingData          a leader refuses a put that would go below this, with the writes before it
/// Deletions            a leader refuses deletions and compactions too
/// LastSaves            a save stops writing pages
/// AdmittedDeletions    the log stops writing deletions
/// 0                    votes, terms, members and a snapshot from the leader have no floor
/// </code>
/// The log stops writing puts at <see cref="AdmittedData"/>, which lies between WaitingData and AdmittedDeletions.
/// The floors are a pure function of these arguments. Those of saves and scratch files depend on the reserve alone, so their writers get them at the start.
/// </summary>
/// <param name="ReserveBytes">What new data leaves free beside the next save. Every fixed part of a floor is a share of it.</param>
/// <param name="Use">What the node has stored.</param>
/// <param name="LowMarginBytes">The least that <see cref="Low"/> has beside two saves.</param>
internal readonly record struct DiskFloors(long ReserveBytes, DiskUse Use = default, long LowMarginBytes = 0)
{
    public const long DefaultReserveBytes = 8 << 20;

    /// <summary>The most that the next save takes. A state grows by no more than the log's bytes, but pages also get kept values and tombstones.</summary>
    public long NextSaveBytes => Use.SnapshotBytes + Use.AwaitedStateBytes
        + (Use.CleaningBytes is null ? Use.UnwrittenBytes + Use.LogBytes : Math.Max(Use.UnwrittenBytes, Use.LogBytes));

    /// <summary>One save above <see cref="Urgent"/>, so that a save that begins here ends before new data is refused.</summary>
    public long Low => Urgent + NextSaveBytes;

    /// <summary>New data is about to be refused, so a save is worth its cost even if it frees little.</summary>
    public long Urgent => NextSaveBytes + EmptyingBytes + Math.Max(LowMarginBytes, ReserveBytes + (ReserveBytes / 2));

    /// <summary>Below this the log's thread reports a full disk. The node then refuses new data, raises its alarm, and tells its leader.</summary>
    public long NewData => NextSaveBytes + EmptyingBytes + ReserveBytes;

    /// <summary>For a put together with all writes that wait before it. They may cross <see cref="NewData"/>, so that a disk that refuses puts also says so.</summary>
    public long WaitingData => NewData - (ReserveBytes / 2);

    /// <summary>
    /// Here the log stops writing puts. That is not above <see cref="WaitingData"/>, because a put that the node has admitted and the log does not
    /// write holds up the deletions behind it. While no save can drop any log, a put leaves room only for a save like the last one.
    /// </summary>
    public long AdmittedData =>
        (ReserveBytes / 2) + (Use.CanDropLog ? NextSaveBytes + (EmptyingBytes / 2) : Use.SnapshotBytes > 0 ? Use.SnapshotBytes : NextSaveBytes / 2);

    /// <summary>A leader keeps old entries for a peer only while its own checkpoint and one step of cleaning still fit.</summary>
    public long Backlog => Use.SnapshotBytes + Use.UnwrittenBytes + (Use.CleaningBytes ?? 0) + LastSaves;

    /// <summary>For the scratch copy of a durable state machine that a leader prepares for a peer. Deletions must still work while that copy exists.</summary>
    public long TransferCopy => Deletions + ReserveBytes + (ReserveBytes / 2);

    /// <summary>Room for the save that follows the deletions. Their tombstones do not count, because a compaction can drop those unwritten.</summary>
    public long Deletions => Use.SnapshotBytes + Use.LogBytes + LastSaves;

    /// <summary>For a save on a disk that is not <see cref="Low"/>. The log goes on growing meanwhile.</summary>
    public long Saves => ReserveBytes;

    /// <summary>For each file of a backlog. A save may be running beside it, and takes most of <see cref="Backlog"/>.</summary>
    public long BacklogFiles => ReserveBytes / 2;

    /// <summary>For the pages of a save on a disk that is <see cref="Low"/>. If they do not fit, the log still has room for the compaction that drops them.</summary>
    public long LastSaves => ReserveBytes / 4;

    /// <summary>The log needs this much to begin a new segment, and to store a vote.</summary>
    public long AdmittedDeletions => ReserveBytes / 16;

    /// <summary>The history that a store keeps even on a full disk.</summary>
    public long HistoryBytesMin => Math.Max(1, ReserveBytes / 8);

    /// <summary>A backlog up to this size costs no room that new data needs.</summary>
    public long SmallBacklogBytes => ReserveBytes / 4;

    /// <summary>
    /// How much log a node with a database keeps on a low disk, although its newest save covers it. Without it, a peer that has missed one deletion would need
    /// a second copy of the database, which does not fit on a full disk. Every node keeps it, because any of them may be the next leader.
    /// </summary>
    public long RetainedLogBytes => Use.HasDeferredWrites ? ReserveBytes / 2 : 0;

    /// <summary>
    /// What it takes beside a save to empty a full store: one step of cleaning pages. A store that saves whole snapshots needs room for the deletions instead.
    /// A database also needs space for its own log.
    /// </summary>
    private long EmptyingBytes => (Use.HasDeferredWrites ? 2 * ReserveBytes : 0)
        + (Use.CleaningBytes ?? (Use.HasStore ? Math.Min(ReserveBytes + (ReserveBytes / 2), NextSaveBytes / 4) : 0));
}
