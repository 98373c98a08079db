using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Checks the invariants of a whole tree: the keys are sorted and within their separators, the nodes are filled within their limits, all leaves are at the same
/// depth, and the count is correct. Used by tests and the simulator.
/// </summary>
internal static class TreeValidator
{
    /// <returns>The number of levels.</returns>
    internal static int Validate(TreeView tree, long count, NodeFill fill)
    {
        byte[]? previous = null;
        int leafDepth = -1;
        long seen = Check(tree.Root, tree.Rows, fill, 0, null, null, ref leafDepth, ref previous);
        Invariant.Holds(seen == count, "the tree's count is the number of its records", seen, count);
        foreach (Row row in TreeReader.Range(tree, KeyRange.All))
            Invariant.Holds(TreeReader.Find(tree, row.KeyBytes)?.Address == row.Address, "a search finds every key");
        return leafDepth + 1;
    }

    private static long Check(
        TreeNode node, SlabTable rows, NodeFill fill, int depth, byte[]? lowest, byte[]? limit, ref int leafDepth, ref byte[]? previous)
    {
        int countMin = depth == 0 ? (node is BranchNode ? 2 : 0) : fill.CountMin;
        Invariant.Holds(node.Count >= countMin && node.Count <= fill.CountMax, "a node is neither underfull nor overfull", node.Count, depth);
        if (node is BranchNode branch) return CheckBranch(branch, rows, fill, depth, lowest, limit, ref leafDepth, ref previous);

        if (leafDepth < 0) leafDepth = depth;
        Invariant.Holds(leafDepth == depth, "all leaves are at one depth", leafDepth, depth);
        for (int i = 0; i < node.Count; i++)
        {
            Row record = rows[((LeafNode)node)[i]];
            byte[] key = record.KeyBytes.ToArray();
            Invariant.Holds(previous is null || Compare(previous, key) < 0, "keys are in ascending order");
            Invariant.Holds(lowest is null || Compare(lowest, key) <= 0, "no key is below its separator");
            Invariant.Holds(limit is null || Compare(key, limit) < 0, "every key is below the next separator");
            Invariant.Holds(record.CreateRevision <= record.ModifyRevision, "a key is created before it is changed");
            previous = key;
        }

        return node.Count;
    }

    private static long CheckBranch(
        BranchNode branch, SlabTable rows, NodeFill fill, int depth, byte[]? lowest, byte[]? limit, ref int leafDepth, ref byte[]? previous)
    {
        long seen = 0;
        Invariant.Holds(ReferenceEquals(branch.LowerBound(rows), lowest), "a branch's lower bound is the separator in its parent");
        for (int i = 0; i < branch.Count; i++)
        {
            byte[]? childLowest = branch.Separators[i];
            byte[]? childLimit = i + 1 < branch.Count ? branch.Separators[i + 1] : limit;
            Invariant.Holds(
                childLowest is null || childLimit is null || Compare(childLowest, childLimit) < 0, "separators are in ascending order", i, depth);
            seen += Check(branch.Children[i], rows, fill, depth + 1, childLowest, childLimit, ref leafDepth, ref previous);
        }

        return seen;
    }

    private static int Compare(byte[] left, byte[] right) => left.AsSpan().SequenceCompareTo(right);
}
