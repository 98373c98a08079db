using DEngine.Core.Service;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>Checks that every response to a query matches the model at the revision that it names, and reports "compacted" only when that is true.</summary>
/// <param name="states">The branch that the responding node is on.</param>
/// <param name="clientName">The reader's name, for error messages.</param>
internal sealed class QueryChecker(CommittedStates states, string clientName)
{
    /// <summary>The highest revision that any node may have compacted to: a compaction may overtake a read of an older state.</summary>
    public long CompactedTo { get; init; }

    public static ModelRecord RecordOf(KeyValueEntry entry) =>
        new(ModelState.Text(entry.Key), ModelState.Text(entry.Value), entry.CreateRevision, entry.Revision, entry.Version, entry.Lease);

    /// <summary>Checks that a state which was restored from a snapshot has the model's history, leases and quotas.</summary>
    public void CheckFullState(PublishedRoot root)
    {
        Ask(root, new StoreQuery.Leases(FromId: 0));
        QuotaChecker.CheckFullState(root, states.At(root.AppliedIndex).Store);
        long oldest = states.At(root.AppliedIndex).Store.CompactRevision;
        if (oldest > 0) new WatchChecker(clientName, new WatchRequest(KeyRange.All, new() { FromRevision = oldest, WithPrevious = true })).Read(states, root);
    }

    public void Ask(PublishedRoot root, StoreQuery query) => Check(query, QueryReader.Execute(root, query));

    /// <summary>Checks that a reader is never told that a revision which it has already received lies in the future, however far its node lags.</summary>
    public void AskAtAcknowledged(PublishedRoot root, long revision, ReadConsistency consistency)
    {
        StoreResponse actual = QueryReader.Execute(root, new StoreQuery.Ranges([new RangeQuery(KeyRange.Key("a"), new() { Revision = revision })]));
        if (actual.MayBeOutdated && default(Admission).After(actual, consistency) == AfterRead.Respond)
            throw new ViolationException($"PAST {clientName} reads at its own revision {revision}, but gets {actual.Status} at index {actual.AppliedIndex}");
    }

    public void Check(StoreQuery query, StoreResponse actual)
    {
        ModelState state = states.At(actual.AppliedIndex).Store;
        if (actual.Status == StoreStatus.Compacted && actual.CompactRevision > state.CompactRevision && actual.CompactRevision <= CompactedTo) return;
        if (query is StoreQuery.Scan scan) Compare(actual.AppliedIndex, Shown(query, actual), state.Scan(scan));
        else
            Compare(
                actual.AppliedIndex, $"revision {actual.StoreRevision}, compacted to {actual.CompactRevision}: {Shown(query, actual)}",
                $"revision {(state.HasHistory ? state.Revision : state.Index)}, compacted to {state.CompactRevision}: {Expected(query, state)}");
    }

    /// <summary>Reads from the store's history the values that a transaction read and replaced, and compares them with the model.</summary>
    /// <returns>The transaction's result, or null if that history has been compacted.</returns>
    public TxnResult? ReadResult(PublishedRoot root, Txn transaction, StoreReply reply)
    {
        var outcome = new TxnOutcome(transaction, reply);
        StoreResponse actual = QueryReader.Execute(root, new StoreQuery.Ranges(outcome.Reads));
        if (actual.Status == StoreStatus.Compacted && outcome.Reads.Any(read => read.Options.Revision < CompactedTo)) return null;
        TxnResult? result = actual.Status == StoreStatus.Ok ? outcome.ToResult(actual.Pages) : null;
        Compare(reply.Index, result is null ? $"{actual.Status}" : Join(Responses(result)), Join(states.At(reply.Index).Store.Responses));
        return result;
    }

    private static string Join(IEnumerable<string> parts) => string.Join("; ", parts);

    private static string TextOf(long id, double timeToLiveMs, double leftMs, int? count, IEnumerable<string> keys, string owner) =>
        $"lease {id}{(owner.Length > 0 ? $" of {owner}" : "")} has {(long)leftMs} of {(long)timeToLiveMs} ms and {count} keys [{Join(keys)}]";

    private static IEnumerable<string> Responses(TxnResult result) => result.Responses.SelectMany(response =>
    {
        long number = response.Lease + response.Deleted + (response.Nested is { Succeeded: true } ? 1 : 0);
        string own = $"{ModelState.Page(response.Entries.Select(RecordOf), response.More, response.Count)} {number}";
        return (response.Nested is { } nested ? Responses(nested) : []).Prepend(own);
    });

    private static string Shown(StoreQuery query, StoreResponse actual) => query switch
    {
        _ when actual.Status != StoreStatus.Ok => $"{actual.Status}",
        StoreQuery.Ranges or StoreQuery.Scan => Join(actual.Pages.Select(page => ModelState.Page(page.Entries.Select(RecordOf), page.More, page.Count))),
        StoreQuery.Evaluate evaluate =>
            $"{actual.Reply!.Succeeded} {Join(Responses(new TxnOutcome(evaluate.Transaction, actual.Reply).ToResult(actual.Pages)))}",
        _ => Join(actual.Leases.Select(lease =>
            TextOf(lease.Id, lease.TimeToLive.TotalMilliseconds, lease.Remaining.TotalMilliseconds,
                lease.KeyCount, lease.Keys.Select(ModelState.Text), lease.Owner))),
    };

    private string Expected(StoreQuery query, ModelState state)
    {
        if (query is StoreQuery.Lease or StoreQuery.Leases)
        {
            if (!state.HasHistory) return $"{StoreStatus.UpgradeRequired}";
            var one = query as StoreQuery.Lease;
            return Join(state.Leases.Values.Where(lease => lease.Id >= (query as StoreQuery.Leases)?.FromId || lease.Id == one?.Id).Select(lease => TextOf(
                lease.Id, lease.TimeToLiveMs, Math.Max(0, lease.DeadlineMs - state.ClockMs),
                state.KeysOf(lease.Id).Length, one?.KeysAfter is { } after ? state.KeysOf(lease.Id, after) : [],
                lease.Owner)));
        }

        var run = new TxnModel(state, state, revision => states.At(revision).Store, newLease: _ => 0);
        bool succeeded = run.Run(query is StoreQuery.Ranges ranges
            ? Txn.Do(ranges.Queries.Select(range => Txn.Get(range.Keys, range.Options)))
            : ((StoreQuery.Evaluate)query).Transaction);
        return run.Rejection is { } rejection ? $"{rejection.Status}" : query is StoreQuery.Ranges ? Join(run.Pages) : $"{succeeded} {Join(run.Responses)}";
    }

    private void Compare(long index, string shown, string expected)
    {
        if (shown != expected) throw new ViolationException($"PAST {clientName} reads at index {index} {shown}; the model has {expected}");
    }
}
