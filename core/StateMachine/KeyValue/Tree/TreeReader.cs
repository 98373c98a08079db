namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Reads a tree from a root. Writes nothing; on a published view it may run on any thread.</summary>
internal static class TreeReader
{
    internal static LeafNode LeafFor(TreeNode root, ReadOnlySpan<byte> key, out BranchNode? parent)
    {
        TreeNode node = root;
        for (parent = null; node is BranchNode branch; parent = branch) node = branch.Descend(key);
        return (LeafNode)node;
    }

    /// <summary>For the writer.</summary>
    internal static KeyValueRecord? Find(TreeNode root, ReadOnlySpan<byte> key) => LeafFor(root, key, out _).RecordOf(key);

    /// <summary>For a view that is held.</summary>
    internal static KeyValueRecord? Find(TreeView view, ReadOnlySpan<byte> key)
    {
        TryFind<NoSteps>(view, key, out KeyValueRecord? record);
        return record;
    }

    /// <summary>False: the view is not held, and the writer has gone on by more than one run and has overwritten what the view had.</summary>
    internal static bool TryFind<TSteps>(TreeView view, ReadOnlySpan<byte> key, out KeyValueRecord? record)
        where TSteps : struct, ISteps
    {
        TSteps.Step();
        record = view.Hints?.Find<TSteps>(view, key);
        return (record is not null && !view.IsLater(record)) || TryDescend<TSteps>(view, key, out record);
    }

    private static bool TryDescend<TSteps>(TreeView view, ReadOnlySpan<byte> key, out KeyValueRecord? record)
        where TSteps : struct, ISteps
    {
        record = null;
        TSteps.Step();
        LeafNode leaf = LeafFor(view.Root, key, out _);
        TSteps.Step();
        leaf = view.Resolve(leaf);
        if (view.IsLater(leaf)) return false;
        TSteps.Step();
        if (leaf.RecordOf(key) is not { } present) return true;
        TSteps.Step();
        record = view.Resolve(present);
        return !view.IsLater(record);
    }

    /// <summary>Adds the records that begin with the prefix and lie above <paramref name="after"/> (empty: all), in order, up to the limit.</summary>
    /// <returns>True when the limit cut it short: there is at least one more.</returns>
    internal static bool Scan(
        TreeView view, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, IList<KeyValueRecord> output)
    {
        bool startsAbove = !after.IsEmpty && after.SequenceCompareTo(prefix) >= 0;
        return Walk(view, view.Root, startsAbove ? after : prefix, startsAbove, prefix, ref limit, output) == WalkState.LimitReached;
    }

    /// <summary>For the writer.</summary>
    internal static IEnumerable<KeyValueRecord> Range(TreeNode root, KeyRange keys) => Range(new TreeView(root), keys);

    /// <summary>The records of a range in order of key, at whatever pace. The tree must not change meanwhile.</summary>
    internal static IEnumerable<KeyValueRecord> Range(TreeView view, KeyRange keys, bool descending = false) =>
        !keys.IsSingleKey ? Interval(view, keys, descending) : Find(view, keys.Start.Span) is { } record ? [record] : [];

    private static IEnumerable<KeyValueRecord> Interval(TreeView view, KeyRange keys, bool descending)
    {
        var cursor = new TreeCursor(view, descending ? keys.End.Span : keys.Start.Span, descending);
        while (cursor.TryNext(out KeyValueRecord? record) && keys.Contains(record.KeyBytes)) yield return record;
    }

    private static WalkState Walk(
        TreeView view, TreeNode node, ReadOnlySpan<byte> start, bool startIsExclusive, ReadOnlySpan<byte> prefix, ref int limit, IList<KeyValueRecord> output)
    {
        if (node is BranchNode branch)
        {
            for (int i = branch.ChildFor(start); i < branch.Count; i++)
            {
                WalkState state = Walk(view, branch.Children[i], start, startIsExclusive, prefix, ref limit, output);
                if (state != WalkState.Continues) return state;
            }

            return WalkState.Continues;
        }

        LeafNode leaf = view.Resolve((LeafNode)node);
        int found = leaf.Find(start);
        for (int position = found < 0 ? ~found : startIsExclusive ? found + 1 : found; position < leaf.Count; position++)
        {
            KeyValueRecord record = view.Resolve(leaf[position]);
            if (!record.KeyBytes.StartsWith(prefix)) return WalkState.PastPrefix;
            if (limit == 0) return WalkState.LimitReached;
            output.Add(record);
            limit--;
        }

        return WalkState.Continues;
    }

    private enum WalkState
    {
        Continues,
        PastPrefix,
        LimitReached,
    }
}
