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
/// What the entries of a leader's log that are not applied yet may add to the applied state. It is read from the log, so the entries of earlier leaders count
/// like this one's own. The work for an entry does not grow with the backlog.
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

    /// <summary>Whether it is still of this store and these users, and of the log that a leader has in this term.</summary>
    public bool IsOf(StoreEngine engine, long leaderTerm) => engine == present && leaderTerm == term && ReferenceEquals(applier.Access.State, _users);

    /// <summary>Drops the grants and changes that have been applied since the last call, and adds those that have come.</summary>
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

    /// <summary>The most by which the use of a prefix can still rise.</summary>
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

    /// <summary>The use of a prefix has risen without a write, because more of its keys were counted.</summary>
    public void OnCounted() => _ceilings = null;

    /// <summary>Its body is empty if the entry is no command, or a repeat.</summary>
    private UnwrappedCommand CommandAt(long index) => new UnwrappedCommand(log[index]) is var command && !applier.HasApplied(command.Envelope) ? command : default;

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
    /// The highest use that each prefix can reach. A put's part cannot be dropped when it is applied: behind a deletion of its key, a put that seemed to replace a
    /// value adds a key. So a ceiling only rises, and all are computed anew once the entries that they began with are applied. That reads an entry twice at most.
    /// </summary>
    private sealed record Ceilings(QuotaTable Quotas, PrefixGrowth Puts, long EndIndex)
    {
        public long LastRead { get; set; }
    }
}
