namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A node of the copy-on-write B+tree. A node whose <see cref="Stamp"/> is the tree's current one was made since the last publish, is searched by the writer
/// only, and is changed in place; every other node may be under a reader's eyes, and keeps its keys (see <see cref="TreeView"/>).
/// </summary>
/// <remarks>
/// Fill: <c>CountMin &lt;= Count &lt;= CountMax</c> for every node but the root. A split leaves 16 + 16 (at the right edge 24 + 8). A node that would fall
/// below 8 is merged when it and its neighbour hold at most 24 together, else the two share evenly (12 or more each). The gaps between 8, 12, 16 and 24 keep
/// a key that is deleted and put back from splitting and merging the same node every time.
/// </remarks>
internal abstract class TreeNode
{
    internal const int Capacity = 32;

    private protected KeyHeads _heads = new();

    protected TreeNode(long stamp) => Stamp = stamp;

    internal long Stamp { get; private set; }

    /// <summary>Records of a leaf, children of a branch.</summary>
    internal int Count { get; private protected set; }

    /// <summary>A key that is above every key left of this node and at most every key in it. Not asked of a tree's leftmost node.</summary>
    internal abstract byte[] LowerBound { get; }

    /// <summary>An empty node of the same level.</summary>
    internal abstract TreeNode NewSibling(long stamp);

    /// <summary>Adds copies of the first <paramref name="count"/> slots of the neighbour to the right, which is only read.</summary>
    internal abstract void AppendFrom(TreeNode right, int count);

    /// <summary>Adds copies of the last <paramref name="count"/> slots of the neighbour to the left, which is only read.</summary>
    internal abstract void PrependFrom(TreeNode left, int count);

    internal abstract void DropFirst(int count);

    internal abstract void DropLast(int count);

    /// <summary>This node, if the writer owns it; else a copy that it owns.</summary>
    internal TreeNode Own(long stamp)
    {
        if (Stamp == stamp) return this;
        var copy = (TreeNode)MemberwiseClone();
        copy.Stamp = stamp;
        OnReplaced(copy);
        return copy;
    }

    /// <summary>The writer's tree has this node no more.</summary>
    /// <param name="copy">Takes its place; null: none does.</param>
    internal virtual void OnReplaced(TreeNode? copy)
    {
    }

    /// <summary>One of the keys that a search compares with.</summary>
    internal abstract ReadOnlySpan<byte> KeyAt(int position);

    /// <summary>Where the key is among so many, or the complement of where it would go.</summary>
    private protected int Search(ReadOnlySpan<byte> key, int count)
    {
        (int low, int high, bool isExact) = _heads.Locate(key, count);
        if (isExact) return low;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            int order = key.SequenceCompareTo(KeyAt(middle));
            if (order == 0) return middle;
            if (order > 0) low = middle + 1;
            else high = middle;
        }

        return ~low;
    }

    /// <summary>Computes the heads of so many keys anew.</summary>
    private protected void Reindex(int count)
    {
        if (count > 0) _heads.Reset(KeyAt(0), KeyAt(count - 1));
        else _heads.Reset([], []);
        for (int i = 0; i < count; i++) _heads.Set(i, KeyAt(i));
    }
}
