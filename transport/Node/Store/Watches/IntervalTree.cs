using DEngine.Platform;

namespace DEngine.Store;

/// <summary>
/// Stores the watch groups by their intervals, as a treap ordered by start and end. Each node records the highest end in its subtree, so a search for a key
/// skips the subtrees that end before the key. Priorities are random, so the expected depth is logarithmic whichever intervals callers choose. Not thread-safe.
/// </summary>
internal sealed class IntervalTree
{
    private Node? _root;

    public bool IsEmpty => _root is null;

    public WatchGroup? Find(KeyRange keys)
    {
        Node? node = _root;
        while (node is not null && Compare(keys, node.Keys) is not 0 and var order) node = order < 0 ? node.Left : node.Right;
        return node?.Group;
    }

    /// <summary>Adds a group. The tree must not already have a group for the same interval.</summary>
    public void Add(WatchGroup group)
    {
        (Node? below, Node? above) = Split(_root, group.Keys);
        _root = Join(Join(below, new Node(group)), above);
    }

    public void Remove(KeyRange keys)
    {
        (Node? below, Node? above) = Split(_root, keys);
        _root = Join(below, above);
    }

    /// <summary>Adds the groups whose intervals contain a key.</summary>
    public void Collect(ReadOnlySpan<byte> key, List<WatchGroup> output) => Collect(_root, key, output);

    private static void Collect(Node? node, ReadOnlySpan<byte> key, List<WatchGroup> output)
    {
        for (; node is not null && IsBefore(key, node.HighestEnd.Span); node = node.Right)
        {
            Collect(node.Left, key, output);
            if (key.SequenceCompareTo(node.Keys.Start.Span) < 0) return;
            if (IsBefore(key, node.Keys.End.Span)) output.Add(node.Group);
        }
    }

    /// <summary>Splits a tree into the nodes that sort before and after an interval. The node of that interval is in neither part.</summary>
    private static (Node? Below, Node? Above) Split(Node? node, KeyRange keys)
    {
        if (node is null) return default;
        int order = Compare(keys, node.Keys);
        if (order == 0) return (node.Left, node.Right);
        (Node? below, Node? above) = Split(order < 0 ? node.Left : node.Right, keys);
        return order < 0 ? (below, node.Link(above, node.Right)) : (node.Link(node.Left, below), above);
    }

    private static Node? Join(Node? below, Node? above)
    {
        if (below is null || above is null) return below ?? above;
        return below.Priority > above.Priority ? below.Link(below.Left, Join(below.Right, above)) : above.Link(Join(below, above.Left), above.Right);
    }

    private static int Compare(KeyRange one, KeyRange other) =>
        one.Start.Span.SequenceCompareTo(other.Start.Span) is not 0 and var order ? order : one.End.Span.SequenceCompareTo(other.End.Span);

    /// <summary>Returns whether a key is before the end of an interval. An empty end means that there is no upper bound.</summary>
    private static bool IsBefore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> end) => end.IsEmpty || key.SequenceCompareTo(end) < 0;

    private sealed class Node(WatchGroup group)
    {
        public WatchGroup Group { get; } = group;

        public KeyRange Keys { get; } = group.Keys;

        public int Priority { get; } = (int)(SystemRandom.Next() >> 33);

        public Node? Left { get; private set; }

        public Node? Right { get; private set; }

        public ReadOnlyMemory<byte> HighestEnd { get; private set; } = group.Keys.End;

        public Node Link(Node? left, Node? right)
        {
            (Left, Right, HighestEnd) = (left, right, Higher(Higher(Keys.End, left), right));
            return this;
        }

        private static ReadOnlyMemory<byte> Higher(ReadOnlyMemory<byte> end, Node? child) =>
            child is not null && !end.IsEmpty && IsBefore(end.Span, child.HighestEnd.Span) ? child.HighestEnd : end;
    }
}
