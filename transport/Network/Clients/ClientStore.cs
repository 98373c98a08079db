using DEngine.Network.Access;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Clients;

/// <summary>A node's service for queries and watches, as native connections use it. Any thread.</summary>
/// <param name="Rules">The node's limits.</param>
/// <param name="Access">Checks every request.</param>
/// <param name="Answer">Reads the published state, which the connection has confirmed. It checks nothing.</param>
/// <param name="WatchAsync">Ends only with an exception.</param>
internal sealed record ClientStore(
    TxnRules Rules, AccessGate Access, Func<Caller, StoreQuery, StoreAnswer> Answer, Func<Caller, WatchRequest, CancellationToken, IAsyncEnumerable<WatchBatch>> WatchAsync)
{
    public RequestMistake? MistakeOf(StoreQuery query) => query switch
    {
        StoreQuery.Ranges ranges => ranges.Queries.Select(range => Rules.MistakeOf(range.Keys)).FirstOrDefault(static mistake => mistake is not null),
        StoreQuery.Evaluate evaluate => Rules.MistakeOf(evaluate.Transaction),
        StoreQuery.Lease { KeysAfter: { IsEmpty: false } after } => Rules.MistakeOfKey(after.Length),
        _ => null,
    };
}
