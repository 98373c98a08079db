using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// An inner node. Invariant: <c>Separators[i] &lt;= every key in Children[i] &lt; Separators[i + 1]</c>. A separator may outlive the key that it was taken
/// from, and remains a valid bound. <c>Separators[0]</c> is the bound that the parent keeps for this node, or null at the left edge of the tree. No search uses
/// it, but it lets slots move between neighbors without consulting the parent.
/// </summary>
internal sealed class BranchNode(long stamp) : TreeNode(stamp)
{
    /// <summary>The number of bytes to prefetch for a search: a whole leaf, or a branch up to its separators.</summary>
    private const int SearchedBytes = 448;

    private ChildSlots _children;
    private SeparatorSlots _separators;

    internal ReadOnlySpan<TreeNode> Children => ChildSpan[..Count];

    internal ReadOnlySpan<byte[]> Separators => SeparatorSpan[..Count];

    internal override byte[] LowerBound(SlabTable rows) => _separators[0];

    private Span<TreeNode> ChildSpan => _children;

    private Span<byte[]> SeparatorSpan => _separators;

    /// <summary>Returns the position of the child that would hold a key: the last one whose separator is not greater than the key.</summary>
    internal int ChildFor(ReadOnlySpan<byte> key)
    {
        (int low, int high, bool isExact) = _heads.Locate(key, Count - 1);
        if (isExact) return low + 1;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (key.SequenceCompareTo(_separators[middle + 1]) >= 0) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    /// <summary>Returns the child that would hold a key, and prefetches its slots and its heads (the abbreviated keys that a search compares first).</summary>
    internal TreeNode Descend(ReadOnlySpan<byte> key)
    {
        TreeNode child = _children[ChildFor(key)];
        Prefetch.Object(child, SearchedBytes);
        return child;
    }

    internal void Replace(int position, TreeNode child) => Volatile.Write(ref _children[position], child);

    internal void SetSeparator(int position, byte[] separator)
    {
        _separators[position] = separator;
        Reindex();
    }

    internal void Insert(int position, byte[] separator, TreeNode child)
    {
        ChildSpan[position..Count].CopyTo(ChildSpan[(position + 1)..]);
        SeparatorSpan[position..Count].CopyTo(SeparatorSpan[(position + 1)..]);
        _children[position] = child;
        _separators[position] = separator;
        Count++;
        Reindex();
    }

    internal void RemoveAt(int position)
    {
        ChildSpan[(position + 1)..Count].CopyTo(ChildSpan[position..]);
        SeparatorSpan[(position + 1)..Count].CopyTo(SeparatorSpan[position..]);
        DropLast(1);
        Reindex();
    }

    internal override TreeNode NewSibling(long stamp) => new BranchNode(stamp);

    internal override void AppendFrom(TreeNode right, int count)
    {
        var source = (BranchNode)right;
        source.ChildSpan[..count].CopyTo(ChildSpan[Count..]);
        source.SeparatorSpan[..count].CopyTo(SeparatorSpan[Count..]);
        Count += count;
    }

    internal override void PrependFrom(TreeNode left, int count)
    {
        var source = (BranchNode)left;
        ChildSpan[..Count].CopyTo(ChildSpan[count..]);
        SeparatorSpan[..Count].CopyTo(SeparatorSpan[count..]);
        source.ChildSpan[(source.Count - count)..source.Count].CopyTo(ChildSpan);
        source.SeparatorSpan[(source.Count - count)..source.Count].CopyTo(SeparatorSpan);
        Count += count;
    }

    internal override void DropFirst(int count)
    {
        ChildSpan[count..Count].CopyTo(ChildSpan);
        SeparatorSpan[count..Count].CopyTo(SeparatorSpan);
        DropLast(count);
    }

    internal override void DropLast(int count)
    {
        ChildSpan[(Count - count)..Count].Clear();
        SeparatorSpan[(Count - count)..Count].Clear();
        Count -= count;
    }

    internal override void Reindex(SlabTable rows) => Reindex();

    /// <summary>Recomputes the heads. The head at position i belongs to the separator at position i + 1.</summary>
    private void Reindex()
    {
        if (Count > 1) _heads.Reset(_separators[1], _separators[Count - 1]);
        else _heads.Reset([], []);
        for (int i = 1; i < Count; i++) _heads.Set(i - 1, _separators[i]);
    }

    [InlineArray(Capacity)]
    private struct ChildSlots
    {
        private TreeNode _first;
    }

    [InlineArray(Capacity)]
    private struct SeparatorSlots
    {
        private byte[] _first;
    }
}
