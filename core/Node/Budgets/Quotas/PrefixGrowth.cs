using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Quotas;

/// <summary>
/// Computes the maximum that some commands can add under each prefix with a quota, beyond what their keys use now. Conditions are not evaluated, and deletions
/// are not subtracted, because earlier entries may still change the state.
/// </summary>
/// <param name="quotas">The quotas, which provide the prefixes.</param>
/// <param name="present">The store with the current keys.</param>
internal sealed class PrefixGrowth(QuotaTable quotas, StoreEngine present)
{
    /// <summary>The growth of each prefix under which a key is put, even if that adds nothing.</summary>
    public SortedDictionary<PrefixQuota, (long Keys, long Bytes)> ByPrefix { get; } = new(PrefixQuota.Order);

    /// <summary>Whether each prefix's sum starts from the prefix's usage at the time of its first put.</summary>
    public bool IncludesUse { get; init; }

    /// <param name="command">The command without its caller mark.</param>
    public PrefixGrowth Add(ReadOnlySpan<byte> command)
    {
        if (quotas.Prefixes.IsEmpty) return this;
        if (!KeyValueCommand.TryRead(command, out KeyValueCommand simple))
            return StoreCommand.IsTransaction(command) && present.Parser.Read(command) is StoreCommand.Transact transact ? Add([transact.Transaction]) : this;
        if (simple.Operation != KeyValueOperation.Delete) AddPut(simple.Key, simple.Value.Length);
        return this;
    }

    private PrefixGrowth Add(IEnumerable<TxnOperation> operations)
    {
        foreach (TxnOperation operation in operations)
        {
            if (operation is PutOperation { Options.KeepValue: false } put) AddPut(put.Key.Span, put.Value.Length);
            if (operation is Txn transaction)
                AddLarger(new PrefixGrowth(quotas, present).Add(transaction.Success), new PrefixGrowth(quotas, present).Add(transaction.Failure));
        }

        return this;
    }

    private void AddLarger(PrefixGrowth success, PrefixGrowth failure)
    {
        foreach (PrefixQuota prefix in success.ByPrefix.Keys.Union(failure.ByPrefix.Keys))
        {
            ((long Keys, long Bytes) one, (long Keys, long Bytes) other) =
                (success.ByPrefix.GetValueOrDefault(prefix), failure.ByPrefix.GetValueOrDefault(prefix));
            Add(prefix, Math.Max(one.Keys, other.Keys), Math.Max(one.Bytes, other.Bytes));
        }
    }

    private void AddPut(ReadOnlySpan<byte> key, int valueBytes)
    {
        if (quotas.Covering(key) is not { } longest) return;
        (long keys, long bytes) = present.Keys.Live.Find(key) is { } current
            ? (0, Math.Max(0, valueBytes - current.ValueLength))
            : (1, (long)key.Length + valueBytes);
        for (PrefixQuota? prefix = longest; prefix is not null; prefix = quotas.Enclosing(prefix)) Add(prefix, keys, bytes);
    }

    private void Add(PrefixQuota prefix, long keys, long bytes)
    {
        (long Keys, long Bytes) before = ByPrefix.GetValueOrDefault(prefix, IncludesUse ? (prefix.Use.Keys, prefix.Use.Bytes) : default);
        ByPrefix[prefix] = (before.Keys + keys, before.Bytes + bytes);
    }
}
