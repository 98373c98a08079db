using DEngine.Core.Log;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.Quotas;

/// <summary>
/// Tracks what the unapplied entries of a leader's log may add to the applied state. It reads the log, so the entries of earlier leaders count just like this
/// leader's own. The work for each entry does not grow with the backlog.
/// </summary>
internal sealed class WritesInFlight(Applier applier, RaftLog log, StoreEngine present, long term)
{
    private readonly AccessState _users = applier.Access.State;
    private readonly Queue<(long Index, string Owner)> _grants = new();
    private readonly Dictionary<string, int> _grantCounts = new(StringComparer.Ordinal);
    private readonly Queue<(long Index, Quota Change)> _changes = new();
    private long _lastRead;
    private Ceilings? _ceilings;

    public int GrantCount => _grants.Count;

    /// <summary>The users and prefixes whose quotas are being set or deleted.</summary>
    public QuotaTable Changing { get; private set; } = QuotaTable.Empty;

    public int GrantsOf(string owner) => _grantCounts.GetValueOrDefault(owner);

    /// <summary>Returns whether this instance is still valid for the given store, the current users, and the leader's log in the given term.</summary>
    public bool IsOf(StoreEngine engine, long leaderTerm) => engine == present && leaderTerm == term && ReferenceEquals(applier.Access.State, _users);

    /// <summary>Drops the grants and quota changes that have been applied since the last call, and adds those that have been appended.</summary>
    public void Update()
    {
        long applied = applier.AppliedIndex;
        while (_grants.Count > 0 && _grants.Peek().Index <= applied)
        {
            string owner = _grants.Dequeue().Owner;
            if (--_grantCounts[owner] == 0) _grantCounts.Remove(owner);
        }

        int changes = _changes.Count;
        while (_changes.Count > 0 && _changes.Peek().Index <= applied) _changes.Dequeue();
        if (_changes.Count < changes) Changing = _changes.Aggregate(QuotaTable.Empty, static (table, next) => table.With(next.Change));
        for (_lastRead = Math.Max(_lastRead, applied); _lastRead < log.LastIndex;) Add(++_lastRead);
    }

    /// <summary>Returns the maximum by which the usage of a prefix can still increase.</summary>
    public (long Keys, long Bytes) GrowthOf(PrefixQuota prefix)
    {
        QuotaTable quotas = present.Quotas.Table;
        if (_ceilings is null || !ReferenceEquals(_ceilings.Quotas, quotas) || applier.AppliedIndex >= _ceilings.EndIndex)
        {
            long endIndex = Math.Max(log.LastIndex, applier.AppliedIndex + 1);
            _ceilings = new(quotas, new PrefixGrowth(quotas, present) { IncludesUse = true }, endIndex) { LastRead = applier.AppliedIndex };
        }

        while (_ceilings.LastRead < log.LastIndex)
        {
            ReadOnlySpan<byte> command = CommandAt(++_ceilings.LastRead).Body;
            if (!command.IsEmpty) _ceilings.Puts.Add(command);
        }

        (long keys, long bytes) = _ceilings.Puts.ByPrefix.GetValueOrDefault(prefix);
        return (Math.Max(0, keys - prefix.Use.Keys), Math.Max(0, bytes - prefix.Use.Bytes));
    }

    /// <summary>Discards the computed ceilings, because the usage of a prefix has increased without a write when more of its keys were counted.</summary>
    public void OnCounted() => _ceilings = null;

    /// <summary>Returns the command at an index. Its body is empty if the entry is not a command, or is a retry of one that has been applied.</summary>
    private UnwrappedCommand CommandAt(long index) =>
        new UnwrappedCommand(log[index]) is var command && !applier.HasApplied(command.Envelope) ? command : default;

    private void Add(long index)
    {
        UnwrappedCommand command = CommandAt(index);
        if (StoreCommand.IsGrant(command.Body))
        {
            string owner = applier.Access.UserOf(command.Marked) ?? "";
            _grants.Enqueue((index, owner));
            _grantCounts[owner] = GrantsOf(owner) + 1;
        }
        else if (QuotaCommand.TryRead(command.Body) is { } change)
        {
            _changes.Enqueue((index, change));
            Changing = Changing.With(change);
        }
    }

    /// <summary>
    /// The highest usage that each prefix can reach. A put's contribution cannot be subtracted when it is applied, because after a deletion of its key, a put
    /// that seemed to replace a value adds a key. A ceiling therefore only rises, and all ceilings are recomputed once the entries that they started with are
    /// applied. Each entry is read at most twice.
    /// </summary>
    private sealed record Ceilings(QuotaTable Quotas, PrefixGrowth Puts, long EndIndex)
    {
        public long LastRead { get; set; }
    }
}
