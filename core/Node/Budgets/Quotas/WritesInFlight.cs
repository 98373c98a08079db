using DEngine.Core.Log;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.Quotas;

/// <summary>
/// What the entries of a leader's log that are not applied yet may add to one applied state. It is read from the log, so the entries of earlier leaders count
/// like this one's own.
/// </summary>
internal sealed class WritesInFlight(Applier applier, StoreEngine present, long term)
{
    private readonly long _appliedIndex = applier.AppliedIndex;
    private readonly Dictionary<string, int> _grants = new(StringComparer.Ordinal);
    private long _lastRead = applier.AppliedIndex;

    public PrefixGrowth Puts { get; } = new(present.Quotas.Table, present);

    public int GrantCount { get; private set; }

    /// <summary>The users and prefixes whose quotas are being set or deleted.</summary>
    public QuotaTable Changing { get; private set; } = QuotaTable.Empty;

    public int GrantsOf(string owner) => _grants.GetValueOrDefault(owner);

    /// <summary>Whether it is still of the applied state, and of the log that a leader has in this term.</summary>
    public bool IsOf(StoreEngine engine, long leaderTerm) => engine == present && leaderTerm == term && applier.AppliedIndex == _appliedIndex;

    /// <summary>Adds the entries that have come since the last call.</summary>
    public void Read(RaftLog log)
    {
        while (_lastRead < log.LastIndex)
        {
            ref readonly Entry entry = ref log[++_lastRead];
            if (entry.Kind == EntryKind.Command && SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope) && !applier.HasApplied(envelope)) Add(envelope.Command);
        }
    }

    private void Add(ReadOnlySpan<byte> marked)
    {
        ReadOnlySpan<byte> command = marked;
        _ = CallerMark.Take(ref command);
        if (StoreCommand.IsGrant(command))
        {
            string owner = applier.Access.UserOf(marked) ?? "";
            (_grants[owner], GrantCount) = (GrantsOf(owner) + 1, GrantCount + 1);
        }
        else if (QuotaCommand.TryRead(command) is { } change)
        {
            Changing = Changing.With(change);
        }
        else
        {
            Puts.Add(command);
        }
    }
}
