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

    /// <summary>About what a leaf takes in memory.</summary>
    internal const int Bytes = 464;

    private protected KeyHeads _heads = new();

    protected TreeNode(long stamp) => Stamp = stamp;

    internal long Stamp { get; private set; }

    /// <summary>Versions of a leaf, children of a branch.</summary>
    internal int Count { get; private protected set; }

    /// <summary>A key that is above every key left of this node and at most every key in it. Not asked of a tree's leftmost node.</summary>
    internal abstract byte[] LowerBound(SlabTable rows);

    /// <summary>An empty node of the same level.</summary>
    internal abstract TreeNode NewSibling(long stamp);

    /// <summary>Adds copies of the first <paramref name="count"/> slots of the neighbour to the right, which is only read.</summary>
    internal abstract void AppendFrom(TreeNode right, int count);

    /// <summary>Adds copies of the last <paramref name="count"/> slots of the neighbour to the left, which is only read.</summary>
    internal abstract void PrependFrom(TreeNode left, int count);

    internal abstract void DropFirst(int count);

    internal abstract void DropLast(int count);

    internal TreeNode CopyFor(long stamp)
    {
        var copy = (TreeNode)MemberwiseClone();
        copy.Stamp = stamp;
        return copy;
    }

    /// <summary>Computes the heads anew. It is due after slots have moved between neighbours.</summary>
    internal abstract void Reindex(SlabTable rows);
}
