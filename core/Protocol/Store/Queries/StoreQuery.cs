using DEngine.Protocol.Access;

namespace DEngine.Protocol.KeyValue;

/// <summary>One range to read.</summary>
internal sealed record RangeQuery(KeyRange Keys, RangeOptions Options)
{
    public const int WholeRevision = int.MaxValue;

    /// <summary>Reads the same as <see cref="WholeRevision"/>, and marks the range as <see cref="IsOfAppliedTransaction"/>.</summary>
    public const int AfterLastStep = WholeRevision - 1;

    /// <summary>
    /// The read sees only those changes of <see cref="RangeOptions.Revision"/> that were made by steps before this one. The steps of a transaction are the
    /// operations that it ran, numbered from 0 (see <see cref="TxnOutcome"/>).
    /// </summary>
    public int BeforeStep { get; init; } = WholeRevision;

    /// <summary>The range is part of the result of a transaction that has entered the log. No other read names a step.</summary>
    public bool IsOfAppliedTransaction => BeforeStep != WholeRevision && Options.Revision > 0;
}

/// <summary>A query that any node with data can serve from one published state, outside its event loop.</summary>
internal abstract record StoreQuery
{
    /// <summary>
    /// The memory budget of a front end that can send pages directly from the store, or null to read all entries into memory. It is not sent on the wire.
    /// </summary>
    public IResponseMemory? Memory { get; init; }

    /// <summary>Reads ranges. The response has the pages of the first ranges: at least one, and as many as fit within the size limit of one page.</summary>
    internal sealed record Ranges(IReadOnlyList<RangeQuery> Queries) : StoreQuery;

    /// <summary>
    /// Reads one page of the current keys that have a prefix and follow a given key. Unlike <see cref="Ranges"/>, it counts only the bytes of keys and values,
    /// and needs no history.
    /// </summary>
    internal sealed record Scan(ReadOnlyMemory<byte> Prefix, ReadOnlyMemory<byte> After, int Limit, int BytesMax) : StoreQuery;

    /// <summary>Evaluates a read-only transaction. The response has its reply, and the pages for the leading items of <see cref="TxnOutcome.Reads"/>.</summary>
    internal sealed record Evaluate(Txn Transaction) : StoreQuery;

    /// <summary>Looks up a lease. The response has the lease if it exists.</summary>
    /// <param name="Id">The lease ID.</param>
    /// <param name="KeysAfter">Requests a page of the lease's keys after this key, or from the first key if it is empty. If null, no keys are returned.</param>
    internal sealed record Lease(long Id, ReadOnlyMemory<byte>? KeysAfter) : StoreQuery;

    /// <summary>Lists one page of leases, in ascending order of ID.</summary>
    internal sealed record Leases(long FromId) : StoreQuery;

    /// <summary>Lists the users and roles that the caller may see. The node rejects the query if these are not enough to respond to it.</summary>
    internal sealed record Users(AccessQueryKind Question, string Name = "") : StoreQuery;

    /// <summary>Finds the revision that the store had at a date, given in milliseconds since 1970. If it cannot be determined, the response says why.</summary>
    internal sealed record RevisionAt(long DateMs) : StoreQuery;

    /// <summary>Finds the time span in which a revision was created.</summary>
    internal sealed record TimeOf(long Revision) : StoreQuery;
}

/// <summary>The response to a <see cref="StoreQuery"/>. Whatever the query, its size is at most that of one page plus one entry.</summary>
/// <param name="Status">The status, which determines whether the results are valid.</param>
/// <param name="AppliedIndex">The applied index of the state that served the query.</param>
/// <param name="StoreRevision">The revision of that state's latest change.</param>
/// <param name="CompactRevision">
/// The oldest revision that the state can read, or 0 if it keeps no history because the cluster is below feature level 0.2.
/// </param>
internal sealed record StoreResponse(StoreStatus Status, long AppliedIndex, long StoreRevision, long CompactRevision)
{
    public IReadOnlyList<RangeResult> Pages { get; init; } = [];

    public StoreReply? Reply { get; init; }

    public IReadOnlyList<LeaseInfo> Leases { get; init; } = [];

    public AccessView? Access { get; init; }

    public TimeResponse? Time { get; init; }

    /// <summary>There are more leases, or more keys of the lease.</summary>
    public bool More { get; init; }

    /// <inheritdoc cref="RangeResult.Unread"/>
    public bool HasUnread => Pages.Any(static page => page.Unread is not null);

    /// <summary>The detail of the status, with the same meaning as <see cref="StoreReply.Detail"/>.</summary>
    public long Detail => Status == StoreStatus.Compacted ? CompactRevision : AppliedIndex;

    /// <summary>
    /// Whether a lagging node could have given this response wrongly. If so, it is valid only if it comes from a state that a linearizable read has confirmed.
    /// </summary>
    public bool MayBeOutdated => Status is StoreStatus.FutureRevision or StoreStatus.UpgradeRequired || Time is { Kind: not TimeResultKind.Span };
}

/// <summary>A watch request, as a node receives it.</summary>
internal sealed record WatchRequest(KeyRange Keys, KeyWatchOptions Options)
{
    /// <summary>
    /// The number of changes to skip in the first revision. It is the <see cref="WatchBatch.Offset"/> of a batch that did not complete its revision.
    /// </summary>
    public int Offset { get; init; }

    /// <summary>Returns the request that resumes the watch after a batch.</summary>
    public WatchRequest After(WatchBatch batch) =>
        this with { Options = Options with { FromRevision = batch.More ? batch.Revision : batch.Revision + 1 }, Offset = batch.Offset };
}
