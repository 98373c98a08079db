using DEngine.Protocol.Messages;

namespace DEngine.Sqlite;

/// <summary>
/// The callers that wait for one database. Writes stall behind a transaction, and linearizable queries behind a long write. Each kind has its own queue, so
/// that it cannot displace a kind that could still run.
/// </summary>
internal sealed class WaitingCallers
{
    private readonly CallerQueue _queries = new("queries"), _eventualQueries = new("eventual queries");

    public CallerQueue Writes { get; } = new("writes and transactions");

    public CallerQueue Queries(ReadConsistency? consistency) => consistency == Consistency.Eventual ? _eventualQueries : _queries;
}
