using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Reads a tree from its root, without modifying anything. Any thread may use it on a published view.</summary>
internal static class TreeReader
{
    internal static LeafNode LeafFor(TreeNode root, ReadOnlySpan<byte> key, out BranchNode? parent)
    {
        TreeNode node = root;
        for (parent = null; node is BranchNode branch; parent = branch) node = branch.Descend(key);
        return (LeafNode)node;
    }

    /// <summary>Returns a key's version, or null if the key is absent. The view must be held.</summary>
    internal static Row? Find(TreeView view, ReadOnlySpan<byte> key)
    {
        Invariant.Holds(TryFind<NoSteps>(view, key, out long address), "a tree is held while it is searched (R6)");
        return address == 0 ? null : view.Rows[address];
    }

    /// <summary>Finds the address of a key's version, which is 0 if the key is not in the tree.</summary>
    /// <returns>
    /// False if the view is not held, and the writer has overwritten a slot that the lookup needs after publishing a newer view.
    /// </returns>
    internal static bool TryFind<TSteps>(TreeView view, ReadOnlySpan<byte> key, out long address)
        where TSteps : struct, ISteps
    {
        address = 0;
        TSteps.Step();
        LeafNode found = LeafFor(view.Root, key, out _);
        TSteps.Step();
        if (view.Resolve(found) is not { } leaf) return false;
        TSteps.Step();
        int position = leaf.Find(key, view.Rows, view);
        if (position < 0) return position != LeafNode.Overtaken;
        TSteps.Step();
        long present = leaf[position];
        TSteps.Step();
        return (address = view.Resolve(present)) != 0;
    }

    /// <summary>Returns the versions of a range in key order, lazily. The tree must not change during the enumeration.</summary>
    internal static IEnumerable<Row> Range(TreeView view, KeyRange keys, bool descending = false) =>
        !keys.IsSingleKey ? Interval(view, keys, descending) : Find(view, keys.Start.Span) is { } row ? [row] : [];

    /// <summary>Counts the keys of an interval in a held view. It adds up the sizes of the leaves, and searches only the two at the ends.</summary>
    internal static long Count(TreeView view, KeyRange keys) => keys.Contains(keys.Start.Span) ? Count(view, view.Root, keys.Start.Span, keys.End.Span) : 0;

    /// <summary>
    /// Visits, in key order, the versions whose keys begin with a prefix and are greater than <paramref name="after"/>. An empty <paramref name="after"/>
    /// excludes no keys. The method does not allocate.
    /// </summary>
    /// <returns>False if the visitor ended the scan.</returns>
    internal static bool Scan<TVisitor>(TreeView view, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, ref TVisitor visitor)
        where TVisitor : struct, IRowVisitor
    {
        bool startsAbove = !after.IsEmpty && after.SequenceCompareTo(prefix) >= 0;
        return Walk(view, view.Root, startsAbove ? after : prefix, startsAbove, prefix, ref visitor) != WalkState.Ended;
    }

    /// <remarks>An empty bound means that there is no bound.</remarks>
    private static long Count(TreeView view, TreeNode node, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        if (node is not BranchNode branch)
        {
            LeafNode leaf = view.Resolve((LeafNode)node)!;
            return (end.IsEmpty ? leaf.Count : KeysBelow(view, leaf, end)) - (start.IsEmpty ? 0 : KeysBelow(view, leaf, start));
        }

        (int first, int last, long count) = (start.IsEmpty ? 0 : branch.ChildFor(start), end.IsEmpty ? branch.Count - 1 : branch.ChildFor(end), 0);
        ReadOnlySpan<TreeNode> children = branch.Children;
        for (int i = first; i <= last; i++) Prefetch.Object(children[i], bytes: 1);
        for (int i = first; i <= last; i++) count += Count(view, children[i], i == first ? start : default, i == last ? end : default);
        return count;
    }

    private static int KeysBelow(TreeView view, LeafNode leaf, ReadOnlySpan<byte> key) =>
        leaf.Find(key, view.Rows, view) is var found && found < 0 ? ~found : found;

    private static IEnumerable<Row> Interval(TreeView view, KeyRange keys, bool descending)
    {
        var cursor = new TreeCursor(view, descending ? keys.End.Span : keys.Start.Span, descending);
        while (cursor.Next() is > 0 and var address && view.Rows[address] is var row && keys.Contains(row.KeyBytes)) yield return row;
    }

    private static WalkState Walk<TVisitor>(
        TreeView view, TreeNode node, ReadOnlySpan<byte> start, bool startIsExclusive, ReadOnlySpan<byte> prefix, ref TVisitor visitor)
        where TVisitor : struct, IRowVisitor
    {
        if (node is BranchNode branch)
        {
            for (int i = branch.ChildFor(start); i < branch.Count; i++)
            {
                WalkState state = Walk(view, branch.Children[i], start, startIsExclusive, prefix, ref visitor);
                if (state != WalkState.Continues) return state;
            }

            return WalkState.Continues;
        }

        LeafNode leaf = view.Resolve((LeafNode)node)!;
        int found = leaf.Find(start, view.Rows, view);
        for (int position = found < 0 ? ~found : startIsExclusive ? found + 1 : found; position < leaf.Count; position++)
        {
            Row row = view.Rows[view.Resolve(leaf[position])];
            if (!row.KeyBytes.StartsWith(prefix)) return WalkState.PastPrefix;
            if (!visitor.TryTake(row)) return WalkState.Ended;
        }

        return WalkState.Continues;
    }

    private enum WalkState
    {
        Continues,
        PastPrefix,
        Ended,
    }
}

/// <summary>Receives the versions of a <see cref="TreeReader.Scan"/>.</summary>
internal interface IRowVisitor
{
    /// <returns>False if the visitor did not take this version, and wants no more.</returns>
    bool TryTake(in Row row);
}
