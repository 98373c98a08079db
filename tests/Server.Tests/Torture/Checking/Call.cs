namespace DEngine.Server.Tests.Torture.Checking;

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

    /// <summary>A command to the <c>Ledger</c> service, the replicated service that the torture test runs.</summary>
    Command,

    /// <summary>A query to the <c>Ledger</c> service.</summary>
    Query,
}

internal enum Outcome
{
    Done,
    Refused,
    Unknown,
}

/// <summary>The result of a call.</summary>
/// <param name="Outcome">The outcome. A read without a response is unknown too.</param>
/// <param name="Text">
/// The response as <see cref="Texts"/> formats it, or the error code. Null if a transaction was applied but its entries were unavailable.
/// </param>
/// <param name="Revision">The revision that the call created or read. For the service, the number of ledger entries.</param>
/// <param name="HasChanged">Whether the response reports that the call created that revision.</param>
internal sealed record CallResponse(Outcome Outcome, string? Text, long Revision = 0, bool HasChanged = false);

/// <summary>One request that a client of the torture test has sent, and its response.</summary>
/// <param name="Number">A unique number, after which the call's values and lease are named.</param>
/// <param name="Kind">The kind of request.</param>
/// <param name="FrontEnd">The front end that it uses.</param>
/// <param name="Node">The node that it is sent to, or 0 if the client chooses.</param>
internal sealed record Call(long Number, CallKind Kind, FrontEnds.FrontEnd FrontEnd, int Node)
{
    /// <summary>The call's operations on keys. A plain get, put or delete is described as a transaction, but sent as itself.</summary>
    public Txn? Request { get; init; }

    public long Lease { get; init; }

    /// <summary>The time to live of a lease, or the delay of a command's timer.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>For a watch batch, the watch and the revision up to which it had already delivered everything.</summary>
    public (KeyRange Keys, KeyWatchOptions Options, long After) Watch { get; init; }

    public TimeSpan Began { get; set; }

    public TimeSpan Ended { get; set; }

    /// <summary>The highest revision that a linearizable call had returned when this one began.</summary>
    public long Floor { get; set; }

    public CallResponse Response { get; set; } = new(Outcome.Unknown, null);

    public bool IsLinearizable => Kind is not (CallKind.PastRange or CallKind.EventualRange or CallKind.Watch);

    public override string ToString()
    {
        string what = Kind == CallKind.Watch ? $"{Texts.Of(Watch.Keys)} {Texts.Of(Watch.Options)} after {Watch.After}"
            : Request is not null ? Texts.Of(Request)
            : Lease != 0 ? $"lease {Lease} of {Duration.TotalSeconds} s" : "";
        return $"call {Number}, {Began.TotalSeconds:0.000} to {Ended.TotalSeconds:0.000} s, "
            + $"{Kind} by {FrontEnd} at {(Node == 0 ? "any node" : $"node {Node}")}, "
            + $"begun after revision {Floor}: {what} => {Response.Outcome} at {Response.Revision}";
    }
}
