using System.Buffers;

namespace DEngine.Core.StateMachine.KeyValue;

/// <inheritdoc cref="KeyValueTree{TSteps}"/>
internal sealed class KeyValueTree(NodeFill fill) : KeyValueTree<NoSteps>(fill)
{
    /// <summary>The tree with nothing in it. Its stamp is before every writer's first, so it is never written.</summary>
    internal static readonly TreeNode Empty = new LeafNode(0);
}

/// <summary>
/// The writer's side of the store: a persistent (copy-on-write) B+tree over records, ordered by the unsigned bytes of the key. One thread only; what it hands
/// out in <see cref="Freeze()"/> may be read by any. A write goes down from the root once, splitting full nodes and refilling poor ones on its way, so that
/// it never has to come back up; it copies the nodes on its path that have been published, and no others. Most changes copy one leaf or nothing: see
/// <see cref="TreeView"/>.
/// </summary>
internal class KeyValueTree<TSteps>(NodeFill fill)
    where TSteps : struct, ISteps
{
    private long _stamp = 1;

    /// <summary>Nodes up to this stamp may be in a view that a reader holds.</summary>
    private long _heldStamp;

    /// <summary>Null: no published node is written.</summary>
    private TreeView? _published;
    private KeyHints? _hints;

    /// <summary>Its views find single keys through <see cref="KeyHints"/>.</summary>
    internal bool HasHints { get; init; }

    internal TreeNode Root { get; private set; } = KeyValueTree.Empty;

    internal long Count { get; private set; }

    /// <summary>For the writer's own reads, until the tree next changes.</summary>
    internal TreeView Present => new(Root);

    /// <summary>Ends the writer's ownership of every node made so far.</summary>
    internal TreeNode Freeze()
    {
        _stamp++;
        return Root;
    }

    /// <summary><see cref="Freeze()"/>, for a tree whose published nodes may be written.</summary>
    internal TreeView Freeze(long revision)
    {
        long stamp = _stamp;
        return new TreeView(Freeze(), revision, stamp) { Hints = _hints };
    }

    /// <summary>Allows pointers in published nodes to be replaced.</summary>
    /// <param name="view">From the last <see cref="Freeze(long)"/>. No reader can come to hold the view before it any more.</param>
    /// <param name="isPreviousHeld">A reader has held the view before it.</param>
    internal void OnPublished(TreeView view, bool isPreviousHeld)
    {
        if (isPreviousHeld && _published is not null) _heldStamp = _published.Stamp;
        _published = view;
    }

    internal KeyValueRecord? Find(ReadOnlySpan<byte> key) => TreeReader.Find(Root, key);

    /// <summary>Makes room for the key's record. The slot is valid until the tree next changes.</summary>
    internal TreeSlot Seek(ReadOnlySpan<byte> key)
    {
        LeafNode leaf = TreeReader.LeafFor(Root, key, out BranchNode? parent);
        int found = leaf.Find(key);
        if (found >= 0 && MayOverwrite(leaf)) return new TreeSlot(leaf, found);
        if ((found >= 0 || leaf.Count < fill.CountMax) && OwnAlone(leaf, parent, key) is { } owned) return new TreeSlot(owned, found);
        leaf = OwnLeafFor(key);
        return new TreeSlot(leaf, leaf.Find(key));
    }

    /// <summary>Puts a record into the slot that was sought for its key.</summary>
    internal void Set(in TreeSlot slot, KeyValueRecord record)
    {
        if (slot.Found >= 0)
        {
            if (slot.Leaf.Stamp != _stamp) _published!.Note<TSteps>(record, slot.Record!);
            TSteps.Step();
            slot.Leaf.Replace(slot.Found, record);
            return;
        }

        slot.Leaf.Insert(~slot.Found, record);
        Count++;
        if (!HasHints) return;
        TSteps.Step();
        _hints = KeyHints.For(Root, Count, _hints);
        _hints?.Set(slot.Leaf, ~slot.Found);
    }

    /// <summary>Adds a record as it is; one with the same key gives way to it.</summary>
    internal void Add(KeyValueRecord record) => Set(Seek(record.KeyBytes), record);

    /// <summary>Packs the leaf of a key, if that is worth its copy.</summary>
    /// <param name="key">Need not exist.</param>
    /// <param name="firstKept">The revision of the oldest change in history.</param>
    /// <param name="block">For the work.</param>
    /// <returns>The bound of the next leaf; null: this was the last.</returns>
    internal byte[]? Pack(ReadOnlySpan<byte> key, long firstKept, ArrayBufferWriter<byte> block)
    {
        (TreeNode node, byte[]? next) = (Root, null);
        while (node is BranchNode branch)
        {
            int position = branch.ChildFor(key);
            (node, next) = (branch.Children[position], position + 1 < branch.Count ? branch.Separators[position + 1] : next);
        }

        if (!((LeafNode)node).IsWorthPacking(firstKept)) return next;
        for (node = Root = Root.Own(_stamp); node is BranchNode branch;) node = branch.OwnChild(branch.ChildFor(key), _stamp);
        ((LeafNode)node).Pack(firstKept, block);
        return next;
    }

    private bool MayOverwrite(TreeNode node) => node.Stamp > _heldStamp && _published is { TakesOverwrites: true };

    /// <summary>Makes the key's leaf the writer's own without the path to it; null: that cannot be done.</summary>
    private LeafNode? OwnAlone(LeafNode leaf, BranchNode? parent, ReadOnlySpan<byte> key)
    {
        if (leaf.Stamp == _stamp) return leaf;
        if (parent is null || (parent.Stamp != _stamp && !MayOverwrite(parent))) return null;
        var copy = (LeafNode)leaf.Own(_stamp);
        if (parent.Stamp != _stamp) _published!.Note<TSteps>(copy, leaf);
        TSteps.Step();
        parent.Replace(parent.ChildFor(key), copy);
        return copy;
    }

    /// <summary>The leaf that has, or is to have, the key: the writer's own, and not full.</summary>
    private LeafNode OwnLeafFor(ReadOnlySpan<byte> key)
    {
        if (Root.Count == fill.CountMax) GrowRoot();
        TreeNode node = Root = Root.Own(_stamp);
        bool isRightmost = true;
        while (node is BranchNode branch)
        {
            int position = branch.ChildFor(key);
            isRightmost &= position == branch.Count - 1;
            if (branch.Children[position].Count == fill.CountMax)
            {
                SplitChild(branch, position, isRightmost);
                position = branch.ChildFor(key);
            }

            node = branch.OwnChild(position, _stamp);
        }

        return (LeafNode)node;
    }

    /// <summary>Removes the key. Copies nothing when it is not there.</summary>
    /// <returns>The record that was removed, or null.</returns>
    internal KeyValueRecord? Remove(ReadOnlySpan<byte> key)
    {
        LeafNode leaf = TreeReader.LeafFor(Root, key, out BranchNode? parent);
        int found = leaf.Find(key);
        if (found < 0) return null;
        KeyValueRecord removed = leaf[found];
        leaf = (leaf.Count > fill.CountMin ? OwnAlone(leaf, parent, key) : null) ?? OwnLeafToShrink(key);
        leaf.RemoveAt(leaf.Find(key));

        // Last, for a refill hints all keys of the leaf again.
        _hints?.Remove(key);
        Count--;
        return removed;
    }

    /// <summary>The leaf that has the key: the writer's own, and with a record to spare.</summary>
    private LeafNode OwnLeafToShrink(ReadOnlySpan<byte> key)
    {
        TreeNode node = Root = Root.Own(_stamp);
        while (node is BranchNode branch)
        {
            int position = branch.ChildFor(key);
            if (branch.Children[position].Count <= fill.CountMin) position = RefillChild(branch, position);
            node = branch.OwnChild(position, _stamp);
        }

        while (Root is BranchNode { Count: 1 } only) Root = only.Children[0];
        return (LeafNode)node;
    }

    private void GrowRoot()
    {
        var grown = new BranchNode(_stamp);
        grown.Insert(0, null!, Root);
        Root = grown;
        SplitChild(grown, 0, isRightmost: true);
    }

    /// <summary>
    /// Splits a full child. The branch is the writer's own and not full. At the right edge of the tree the new node gets the fewest slots allowed: keys that
    /// arrive in ascending order then leave nodes three quarters full behind them, not half.
    /// </summary>
    private void SplitChild(BranchNode branch, int position, bool isRightmost)
    {
        int moved = isRightmost ? fill.CountMin : fill.CountMax / 2;
        TreeNode left = branch.OwnChild(position, _stamp);
        TreeNode right = left.NewSibling(_stamp);
        right.PrependFrom(left, moved);
        left.DropLast(moved);
        branch.Insert(position + 1, right.LowerBound, right);
        OnKeysMoved(right);
    }

    private void OnKeysMoved(TreeNode to)
    {
        if (to is LeafNode) _hints?.SetAll(to);
    }

    /// <summary>
    /// Gives a child with the fewest allowed slots more of them, so that one can be removed below it. The branch is the writer's own, and holds more than the
    /// fewest allowed itself (or is the root), so it can lose a child here.
    /// </summary>
    /// <returns>Where the child's keys are now.</returns>
    private int RefillChild(BranchNode branch, int position)
    {
        int first = Math.Max(position - 1, 0), second = first + 1;
        TreeNode left = branch.OwnChild(first, _stamp);
        int total = left.Count + branch.Children[second].Count;
        if (total <= fill.MergedCountMax)
        {
            left.AppendFrom(branch.Children[second], branch.Children[second].Count);
            branch.Children[second].OnReplaced(copy: null);
            branch.RemoveAt(second);
            OnKeysMoved(left);
            return first;
        }

        TreeNode right = branch.OwnChild(second, _stamp);
        int moved = total / 2 - left.Count;
        if (moved > 0)
        {
            left.AppendFrom(right, moved);
            right.DropFirst(moved);
        }
        else
        {
            right.PrependFrom(left, -moved);
            left.DropLast(-moved);
        }

        branch.SetSeparator(second, right.LowerBound);
        OnKeysMoved(moved > 0 ? left : right);
        return position;
    }
}

/// <summary>Where a key's record is, or belongs.</summary>
/// <param name="Leaf">The writer's own and not full, unless it has the key.</param>
/// <param name="Found">See <see cref="LeafNode.Find"/>.</param>
internal readonly record struct TreeSlot(LeafNode Leaf, int Found)
{
    /// <summary>Null: the key is not in the tree.</summary>
    public KeyValueRecord? Record { get; } = Found >= 0 ? Leaf[Found] : null;
}
