using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.StateMachine.Quotas;

/// <summary>Holds the quotas for the writer. It applies changes to them and maintains the counts of their prefixes, but never rejects a write (V6).</summary>
internal sealed class QuotaTracker(KeyValueTree live)
{
    /// <summary>The number of keys that are counted in one step for a new prefix, so that a large prefix does not block the event loop.</summary>
    public const int StepKeysMax = 50_000;

    private bool _isCounting;

    public QuotaTable Table { get; private set; } = QuotaTable.Empty;

    /// <summary>Applies a quota change. See <see cref="QuotaCommand"/>.</summary>
    /// <returns>True if the change succeeded.</returns>
    public bool Change(Quota change)
    {
        Quota? old = Table.Find(change.Kind, change.Name);
        if (old is null && (!change.HasLimit || Table.Count >= Quota.CountMax)) return false;
        Table = change.HasLimit ? Table.With(change.WithUnsetLimitsFrom(old)) : Table.Without(old!);
        _isCounting |= change.Kind == QuotaKind.Prefix;
        return true;
    }

    /// <inheritdoc cref="PrefixUsage.CountMore"/>
    public long CountMore(long keysMax = StepKeysMax)
    {
        if (!_isCounting) return 0;
        long count = 0;
        _isCounting = false;
        foreach (PrefixQuota prefix in Table.Prefixes)
        {
            count += prefix.Use.CountMore(live.Current, keysMax - count);
            _isCounting |= !prefix.Use.IsCounted;
        }

        return count;
    }

    /// <summary>Updates the counts for a key that was added (sign +1) or removed (sign -1).</summary>
    public void OnKey(ReadOnlySpan<byte> key, int sign, long bytes)
    {
        if (Table.Prefixes.IsEmpty) return;
        for (PrefixQuota? prefix = Table.Covering(key); prefix is not null; prefix = Table.Enclosing(prefix)) prefix.Use.OnKey(key, sign, bytes);
    }
}
