namespace DEngine.Server.Tests.Torture.Judging;

internal enum CallKind
{
    Get,
    Range,
    PastRange,
    EventualRange,
    ReadingTxn,
    Put,
    Delete,
    Swap,
    Txn,
    LeasedPut,
    Grant,
    Renew,
    Revoke,
    LeaseKeys,
    Compact,

    /// <summary>One batch of a watch.</summary>
    Watch,

    /// <summary>To the service.</summary>
    Command,

    /// <summary>To the service.</summary>
    Query,
}

internal enum Outcome
{
    Done,
    Refused,
    Unknown,
}

/// <summary>How a call has ended.</summary>
/// <param name="Outcome">A read without an answer is unknown too.</param>
/// <param name="Text">The answer in the words of <see cref="Texts"/>, or the error's code. Null: a transaction is done, but its entries were unavailable.</param>
/// <param name="Revision">The revision that it has made or read. For the service, the count of the ledger's entries.</param>
/// <param name="HasChanged">It says that it has made that revision.</param>
internal sealed record Answer(Outcome Outcome, string? Text, long Revision = 0, bool HasChanged = false);

/// <summary>One request and its answer.</summary>
/// <param name="Number">Its values and its lease are named after it.</param>
/// <param name="Kind">What it asks.</param>
/// <param name="Face">The way in.</param>
/// <param name="Node">The node that it is sent to; 0: the client chooses.</param>
internal sealed record Call(long Number, CallKind Kind, Faces.Face Face, int Node)
{
    /// <summary>What it does to keys. A plain get, put or delete is described as a transaction, and sent as itself.</summary>
    public Txn? Request { get; init; }

    public long Lease { get; init; }

    /// <summary>The time to live of a lease, or the delay of a command's timer.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>Of a watch's batch: the watch, and the revision up to which it had delivered everything before.</summary>
    public (KeyRange Keys, KeyWatchOptions Options, long After) Watch { get; init; }

    public TimeSpan Began { get; set; }

    public TimeSpan Ended { get; set; }

    /// <summary>The highest revision that a linearizable call had answered with when this one began.</summary>
    public long Floor { get; set; }

    public Answer Answer { get; set; } = new(Outcome.Unknown, null);

    public bool IsLinearizable => Kind is not (CallKind.PastRange or CallKind.EventualRange or CallKind.Watch);

    public override string ToString()
    {
        string what = Kind == CallKind.Watch ? $"{Texts.Of(Watch.Keys)} {Texts.Of(Watch.Options)} after {Watch.After}"
            : Request is not null ? Texts.Of(Request)
            : Lease != 0 ? $"lease {Lease} of {Duration.TotalSeconds} s" : "";
        return $"call {Number}, {Began.TotalSeconds:0.000} to {Ended.TotalSeconds:0.000} s, {Kind} by {Face} at {(Node == 0 ? "any node" : $"node {Node}")}, "
            + $"begun after revision {Floor}: {what} => {Answer.Outcome} at {Answer.Revision}";
    }
}
