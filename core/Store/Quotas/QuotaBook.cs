using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.StateMachine.Quotas;

/// <summary>The quotas on the writer's side: it changes them, and keeps the counts of their prefixes. It refuses no write (V6).</summary>
internal sealed class QuotaBook(KeyValueTree live)
{
    /// <summary>A new prefix is counted in steps of so many keys, so that a large one does not hold up the loop.</summary>
    public const int StepKeysMax = 50_000;

    private bool _isCounting;

    public QuotaTable Table { get; private set; } = QuotaTable.Empty;

    /// <summary>See <see cref="QuotaCommand"/>.</summary>
    /// <returns>Whether it has succeeded.</returns>
    public bool Change(Quota change)
    {
        Quota? old = Table.Find(change.Kind, change.Name);
        if (old is null && (!change.HasLimit || Table.Count >= Quota.CountMax)) return false;
        Table = change.HasLimit ? Table.With(change.Over(old)) : Table.Without(old!);
        _isCounting |= change.Kind == QuotaKind.Prefix;
        return true;
    }

    /// <inheritdoc cref="PrefixUse.CountMore"/>
    public long CountMore(long keysMax = StepKeysMax)
    {
        if (!_isCounting) return 0;
        long count = 0;
        _isCounting = false;
        foreach (PrefixQuota prefix in Table.Prefixes)
        {
            count += prefix.Use.CountMore(live.Present, keysMax - count);
            _isCounting |= !prefix.Use.IsCounted;
        }

        return count;
    }

    /// <summary>A key has come (+1) or gone (-1), with so many bytes.</summary>
    public void OnKey(ReadOnlySpan<byte> key, int sign, long bytes)
    {
        if (Table.Prefixes.IsEmpty) return;
        for (PrefixQuota? prefix = Table.Covering(key); prefix is not null; prefix = Table.Around(prefix)) prefix.Use.OnKey(key, sign, bytes);
    }
}
