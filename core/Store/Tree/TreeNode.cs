namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A node of the copy-on-write B+tree. If its <see cref="Stamp"/> is the tree's current stamp, the node was created since the last publish, is searched only by
/// the writer, and is changed in place. Any other node may be in use by a reader, so its keys never change (see <see cref="TreeView"/>).
/// </summary>
/// <remarks>
/// Invariant: <c>CountMin &lt;= Count &lt;= CountMax</c> for every node except the root. A split leaves 16 + 16 slots, or 24 + 8 at the right edge. A node that
/// would fall below 8 slots is merged with its neighbor if they have at most 24 together. Otherwise, the two share their slots evenly, with at least 12 each.
/// The gaps between 8, 12, 16 and 24 prevent a key that is repeatedly deleted and put back from splitting and merging the same node every time.
/// </remarks>
internal abstract class TreeNode
{
    internal const int Capacity = 32;

    /// <summary>The approximate memory size of a leaf.</summary>
    internal const int Bytes = 464;

    private protected KeyHeads _heads = new();

    protected TreeNode(long stamp) => Stamp = stamp;

    internal long Stamp { get; private set; }

    /// <summary>The number of versions in a leaf, or of children in a branch.</summary>
    internal int Count { get; private protected set; }

    /// <summary>
    /// Returns a key that is greater than every key to the left of this node, and not greater than any key in it. It is not meaningful for the leftmost node of
    /// a tree.
    /// </summary>
    internal abstract byte[] LowerBound(SlabTable rows);

    /// <summary>Creates an empty node for the same level.</summary>
    internal abstract TreeNode NewSibling(long stamp);

    /// <summary>Appends copies of the first <paramref name="count"/> slots of the right neighbor, which is not modified.</summary>
    internal abstract void AppendFrom(TreeNode right, int count);

    /// <summary>Prepends copies of the last <paramref name="count"/> slots of the left neighbor, which is not modified.</summary>
    internal abstract void PrependFrom(TreeNode left, int count);

    internal abstract void DropFirst(int count);

    internal abstract void DropLast(int count);

    internal TreeNode CopyFor(long stamp)
    {
        var copy = (TreeNode)MemberwiseClone();
        copy.Stamp = stamp;
        return copy;
    }

    /// <summary>Recomputes the heads, the abbreviated keys that a search compares first. Call it after slots have moved between neighbors.</summary>
    internal abstract void Reindex(SlabTable rows);
}
