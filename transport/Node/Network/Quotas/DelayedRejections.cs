using DEngine.Core.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Quotas;

/// <summary>
/// Limits the rejected requests whose responses are being delayed for each user. No other memory budget counts these requests anymore. Thread-safe.
/// </summary>
internal sealed class DelayedRejections
{
    public const int CountMax = 512, BytesMax = 1 << 20;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (int Count, long Bytes)> _byUser = new(StringComparer.Ordinal);

    /// <summary>Returns the size of the keys and values that a read specifies.</summary>
    public static long BytesOf(in StoreRequest read) => read.Query switch
    {
        StoreQuery.Ranges ranges => ranges.Queries.Sum(static range => BytesOf(range.Keys)),
        StoreQuery.Evaluate evaluate => BytesOf(evaluate.Transaction),
        _ => read.Bytes.Length,
    };

    /// <summary>Registers a delayed request. Returns false if the user's limit is reached, in which case the request is rejected immediately.</summary>
    public bool TryAdd(string user, long bytes)
    {
        lock (_gate)
        {
            (int count, long held) = _byUser.GetValueOrDefault(user);
            if (count == CountMax || held + bytes > BytesMax) return false;
            _byUser[user] = (count + 1, held + bytes);
            return true;
        }
    }

    public void Remove(string user, long bytes)
    {
        lock (_gate)
        {
            (int count, long held) = _byUser[user];
            if (count == 1) _byUser.Remove(user);
            else _byUser[user] = (count - 1, held - bytes);
        }
    }

    private static long BytesOf(KeyRange keys) => keys.Start.Length + keys.End.Length;

    private static long BytesOf(TxnOperation operation) => operation switch
    {
        GetOperation get => BytesOf(get.Keys),
        Txn transaction => transaction.Conditions.Sum(static condition => BytesOf(condition.Keys) + condition.Value.Length)
            + transaction.Success.Concat(transaction.Failure).Sum(static step => BytesOf(step)),
        _ => 0,
    };
}
