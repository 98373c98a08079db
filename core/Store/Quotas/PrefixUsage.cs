using System.Text;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.StateMachine.Quotas;

/// <summary>
/// Counts the keys under one prefix. The counts are derived from the keys, so they are neither saved nor compared, and no entry's effect depends on them. The
/// event loop writes them, and any thread may read them.
/// </summary>
internal sealed class PrefixUsage
{
    /// <summary>The first key that has not been counted yet, or null if all keys have been counted.</summary>
    private byte[]? _uncounted;

    public PrefixUsage(string prefix) => _uncounted = Prefix = Encoding.UTF8.GetBytes(prefix);

    public byte[] Prefix { get; }

    public long Keys { get; private set; }

    /// <summary>The total size of the keys and values.</summary>
    public long Bytes { get; private set; }

    public bool IsCounted => _uncounted is null;

    /// <summary>Updates the counts for a key under the prefix that was added (sign +1) or removed (sign -1).</summary>
    public void OnKey(ReadOnlySpan<byte> key, int sign, long bytes)
    {
        if (_uncounted is null || key.SequenceCompareTo(_uncounted) < 0) (Keys, Bytes) = (Keys + sign, Bytes + (sign * bytes));
    }

    /// <summary>Counts more of the keys that existed before the quota was created.</summary>
    /// <returns>The number of keys that this call counted.</returns>
    public long CountMore(TreeView live, long keysMax)
    {
        if (_uncounted is not { } first) return 0;
        long count = 0;
        _uncounted = null;
        foreach (Row row in TreeReader.Range(live, KeyRange.Between(first, KeyRange.Prefix(Prefix).End)))
        {
            if (count == keysMax)
            {
                _uncounted = row.KeyBytes.ToArray();
                break;
            }

            (count, Keys, Bytes) = (count + 1, Keys + 1, Bytes + VersionedKeys.BytesOf(row));
        }

        return count;
    }
}
