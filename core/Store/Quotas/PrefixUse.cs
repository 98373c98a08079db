using System.Text;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.StateMachine.Quotas;

/// <summary>
/// Counts the keys under one prefix. The counts follow from the keys, so they are neither saved nor compared, and no entry's effect depends on them. The loop
/// writes them, and any thread may look.
/// </summary>
internal sealed class PrefixUse
{
    /// <summary>Keys from this one on have not been counted yet; null: all have.</summary>
    private byte[]? _uncounted;

    public PrefixUse(string prefix) => _uncounted = Prefix = Encoding.UTF8.GetBytes(prefix);

    public byte[] Prefix { get; }

    public long Keys { get; private set; }

    /// <summary>Of keys and values.</summary>
    public long Bytes { get; private set; }

    public bool IsCounted => _uncounted is null;

    /// <summary>A key under the prefix has come (+1) or gone (-1), with so many bytes.</summary>
    public void OnKey(ReadOnlySpan<byte> key, int sign, long bytes)
    {
        if (_uncounted is null || key.SequenceCompareTo(_uncounted) < 0) (Keys, Bytes) = (Keys + sign, Bytes + (sign * bytes));
    }

    /// <summary>Counts further keys that were there before the quota.</summary>
    /// <returns>How many.</returns>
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
