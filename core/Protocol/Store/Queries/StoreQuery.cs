using DEngine.Protocol.Access;

namespace DEngine.Protocol.KeyValue;

/// <summary>One range to read.</summary>
internal sealed record RangeQuery(KeyRange Keys, RangeOptions Options)
{
    public const int WholeRevision = int.MaxValue;

    /// <summary>Reads the same as <see cref="WholeRevision"/>, and marks the range as <see cref="IsOfAppliedTransaction"/>.</summary>
    public const int BehindLastStep = WholeRevision - 1;

    /// <summary>Of the changes of <see cref="RangeOptions.Revision"/>, only those of earlier steps count: see <see cref="TxnOutcome"/>.</summary>
    public int BeforeStep { get; init; } = WholeRevision;

    /// <summary>The range is part of the result of a transaction that has entered the log. No other read names a step.</summary>
    public bool IsOfAppliedTransaction => BeforeStep != WholeRevision && Options.Revision > 0;
}

/// <summary>A question that any node with data answers from one published state, off its loop.</summary>
internal abstract record StoreQuery
{
    /// <summary>Of a face of the node, which can send pages from the store; null: all entries are read. Not on the wire.</summary>
    public IAnswerMemory? Memory { get; init; }

    /// <summary>The answer has the pages of the first ranges: at least one, and as many as fit into the bytes of one page.</summary>
    internal sealed record Ranges(IReadOnlyList<RangeQuery> Queries) : StoreQuery;

    /// <summary>The answer has one page of the newest keys with a prefix, above a key. Unlike <see cref="Ranges"/> it counts only keys and values, and needs no history.</summary>
    internal sealed record Scan(ReadOnlyMemory<byte> Prefix, ReadOnlyMemory<byte> After, int Limit, int BytesMax) : StoreQuery;

    /// <summary>A transaction that only reads. The answer has its reply, and pages for the first of <see cref="TxnOutcome.Reads"/>.</summary>
    internal sealed record Evaluate(Txn Transaction) : StoreQuery;

    /// <summary>The answer has the lease, or none.</summary>
    /// <param name="Id">Of the lease.</param>
    /// <param name="KeysAfter">Give a page of its keys above this one, from the first if it is empty; null: give none.</param>
    internal sealed record Lease(long Id, ReadOnlyMemory<byte>? KeysAfter) : StoreQuery;

    /// <summary>The answer has a page of leases in ascending order of id.</summary>
    internal sealed record Leases(long FromId) : StoreQuery;

    /// <summary>The answer has the users and roles that the caller may see. The node refuses a question that these do not answer.</summary>
    internal sealed record Users(AccessQuestion Question, string Name = "") : StoreQuery;

    /// <summary>The answer has the revision that the store had at a date, in milliseconds since 1970, or why that cannot be told.</summary>
    internal sealed record RevisionAt(long DateMs) : StoreQuery;

    /// <summary>The answer has the span of time in which a revision was made.</summary>
    internal sealed record TimeOf(long Revision) : StoreQuery;
}

/// <summary>The answer to a <see cref="StoreQuery"/>. Whatever was asked, it has at most the bytes of one page and one entry.</summary>
/// <param name="Status">Whether the rest counts.</param>
/// <param name="AppliedIndex">Of the state that has answered.</param>
/// <param name="StoreRevision">Of its last change.</param>
/// <param name="CompactRevision">The oldest revision that it can read; 0: it keeps no history, for the cluster is below feature level 0.2.</param>
internal sealed record StoreAnswer(StoreStatus Status, long AppliedIndex, long StoreRevision, long CompactRevision)
{
    public IReadOnlyList<RangeResult> Pages { get; init; } = [];

    public StoreReply? Reply { get; init; }

    public IReadOnlyList<LeaseInfo> Leases { get; init; } = [];

    public AccessView? Access { get; init; }

    public TimeAnswer? Time { get; init; }

    /// <summary>There are more leases, or more keys of the lease.</summary>
    public bool More { get; init; }

    /// <inheritdoc cref="RangeResult.Unread"/>
    public bool HasUnread => Pages.Any(static page => page.Unread is not null);

    /// <summary>As <see cref="StoreReply.Detail"/>.</summary>
    public long Detail => Status == StoreStatus.Compacted ? CompactRevision : AppliedIndex;

    /// <summary>A node that lags says this wrongly, so it counts only from a state that a linearizable read has confirmed.</summary>
    public bool MayBeOutdated => Status is StoreStatus.FutureRevision or StoreStatus.UpgradeRequired || Time is { Verdict: not TimeVerdict.Span };
}

/// <summary>A watch, as a node gets it.</summary>
internal sealed record WatchRequest(KeyRange Keys, KeyWatchOptions Options)
{
    /// <summary>Changes of the first revision to pass over: the <see cref="WatchBatch.Offset"/> of a batch that was to be continued.</summary>
    public int Offset { get; init; }

    /// <summary>The request that delivers what follows a batch.</summary>
    public WatchRequest Behind(WatchBatch batch) =>
        this with { Options = Options with { FromRevision = batch.More ? batch.Revision : batch.Revision + 1 }, Offset = batch.Offset };
}
