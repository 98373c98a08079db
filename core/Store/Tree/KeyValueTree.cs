using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <inheritdoc cref="KeyValueTree{TSteps}"/>
internal sealed class KeyValueTree(NodeFill fill, RowStore rows) : KeyValueTree<NoSteps>(fill, rows)
{
    /// <summary>The tree with nothing in it. Its stamp is before every writer's first, so it is never written.</summary>
    internal static readonly TreeNode Empty = new LeafNode(0);
}

/// <summary>
/// The writer's side of the store: a persistent (copy-on-write) B+tree over the addresses of rows, ordered by the unsigned bytes of the key. One thread only; what it hands
/// out in <see cref="Freeze"/> may be read by any. A write goes down from the root once, splitting full nodes and refilling poor ones on its way, so that
/// it never has to come back up; it copies the nodes on its path that have been published, and no others. Most changes copy one leaf or nothing: see
/// <see cref="TreeView"/>.
/// </summary>
internal class KeyValueTree<TSteps>(NodeFill fill, RowStore rows)
    where TSteps : struct, ISteps
{
    private long _stamp = 1;

    /// <summary>Nodes up to this stamp may be in a view that a reader holds.</summary>
    private long _heldStamp;

    /// <summary>Null: no published node is written.</summary>
    private readonly int _notesMax = fill.Limits.Of(StepLimit.ViewNotes, TreeView.NotesMax);
    private TreeView? _published;
    internal TreeNode Root { get; private set; } = KeyValueTree.Empty;

    internal long Count { get; private set; }

    /// <summary>Counts the nodes that have been copied or merged away.</summary>
    internal long RetiredNodes { get; private set; }

    /// <summary>For the writer's own reads, until the tree next changes.</summary>
    internal TreeView Present => new(Root, rows.Table);

    /// <summary>Ends the writer's ownership of every node made so far.</summary>
    internal TreeView Freeze() => new(Root, rows.Table, rows.NextAddress, _stamp++);

    /// <summary>Allows slots in published nodes to be replaced.</summary>
    /// <param name="view">From the last <see cref="Freeze"/>. No reader can come to hold the view before it any more.</param>
    /// <param name="isPreviousHeld">A reader has held the view before it.</param>
    internal void OnPublished(TreeView view, bool isPreviousHeld)
    {
        if (isPreviousHeld && _published is not null) _heldStamp = _published.Stamp;
        _published = view;
    }

    internal Row? Find(ReadOnlySpan<byte> key) =>
        TreeReader.LeafFor(Root, key, out _) is var leaf && leaf.Find(key, rows.Table) is >= 0 and int found ? rows.Table[leaf[found]] : null;

    /// <summary>Finds or makes the slot for a key's next version. The slot is valid until the tree next changes.</summary>
    internal TreeSlot Seek(ReadOnlySpan<byte> key)
    {
        LeafNode leaf = TreeReader.LeafFor(Root, key, out BranchNode? parent);
        int found = leaf.Find(key, rows.Table);
        if (found >= 0 && MayOverwrite(leaf)) return new TreeSlot(leaf, found);
        if ((found >= 0 || leaf.Count < fill.CountMax) && OwnAlone(leaf, parent, key) is { } owned) return new TreeSlot(owned, found);
        leaf = OwnLeafFor(key);
        return new TreeSlot(leaf, leaf.Find(key, rows.Table));
    }

    /// <summary>Puts the version that was added last into the slot that was sought for its key.</summary>
    internal void Set(in TreeSlot slot, long address)
    {
        if (slot.Found < 0)
        {
            slot.Leaf.Insert(~slot.Found, address, rows.Table);
            Count++;
            return;
        }

        TSteps.Step();
        if (slot.Leaf.Stamp != _stamp) _published!.Note(address, slot.Address);
        TSteps.Step();
        slot.Leaf.Replace(slot.Found, address);
    }

    private bool MayOverwrite(TreeNode node) => node.Stamp > _heldStamp && _published?.TakesNote(rows.NextAddress, _notesMax) == true;

    /// <summary>The node itself if the writer owns it; else a copy that it owns.</summary>
    private TreeNode Own(TreeNode node)
    {
        if (node.Stamp == _stamp) return node;
        RetiredNodes++;
        return node.CopyFor(_stamp);
    }

    /// <param name="branch">The writer's own already.</param>
    /// <param name="position">Of the child.</param>
    private TreeNode OwnChild(BranchNode branch, int position)
    {
        TreeNode child = branch.Children[position];
        if (child.Stamp != _stamp) branch.Replace(position, child = Own(child));
        return child;
    }

    /// <summary>Makes the key's leaf the writer's own without the path to it; null: that cannot be done.</summary>
    private LeafNode? OwnAlone(LeafNode leaf, BranchNode? parent, ReadOnlySpan<byte> key)
    {
        if (leaf.Stamp == _stamp) return leaf;
        if (parent is null || (parent.Stamp != _stamp && !MayOverwrite(parent))) return null;
        var copy = (LeafNode)Own(leaf);
        TSteps.Step();
        if (parent.Stamp != _stamp) _published!.Note(copy, leaf);
        TSteps.Step();
        parent.Replace(parent.ChildFor(key), copy);
        return copy;
    }

    /// <summary>The leaf that has, or is to have, the key: the writer's own, and not full.</summary>
    private LeafNode OwnLeafFor(ReadOnlySpan<byte> key)
    {
        if (Root.Count == fill.CountMax) GrowRoot();
        TreeNode node = Root = Own(Root);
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

            node = OwnChild(branch, position);
        }

        return (LeafNode)node;
    }

    /// <summary>Removes the key. Copies nothing when it is not there.</summary>
    /// <returns>The address of its version; 0: it was not there.</returns>
    internal long Remove(ReadOnlySpan<byte> key)
    {
        LeafNode leaf = TreeReader.LeafFor(Root, key, out BranchNode? parent);
        int found = leaf.Find(key, rows.Table);
        if (found < 0) return 0;

        long removed = leaf[found];
        if (leaf.Count > fill.CountMin && OwnAlone(leaf, parent, key) is { } owned) owned.RemoveAt(found);
        else (leaf = OwnLeafToShrink(key)).RemoveAt(leaf.Find(key, rows.Table));
        Count--;
        return removed;
    }

    /// <summary>The leaf that has the key: the writer's own, and with a slot to spare.</summary>
    private LeafNode OwnLeafToShrink(ReadOnlySpan<byte> key)
    {
        TreeNode node = Root = Own(Root);
        while (node is BranchNode branch)
        {
            int position = branch.ChildFor(key);
            if (branch.Children[position].Count <= fill.CountMin) position = RefillChild(branch, position);
            node = OwnChild(branch, position);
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
        TreeNode left = OwnChild(branch, position);
        TreeNode right = left.NewSibling(_stamp);
        right.PrependFrom(left, moved);
        left.DropLast(moved);
        left.Reindex(rows.Table);
        right.Reindex(rows.Table);
        branch.Insert(position + 1, right.LowerBound(rows.Table), right);
    }

    /// <summary>
    /// Gives a child with the fewest allowed slots more of them, so that one can be removed below it. The branch is the writer's own, and holds more than the
    /// fewest allowed itself (or is the root), so it can lose a child here.
    /// </summary>
    /// <returns>Where the child's keys are now.</returns>
    private int RefillChild(BranchNode branch, int position)
    {
        int first = Math.Max(position - 1, 0), second = first + 1;
        TreeNode left = OwnChild(branch, first);
        int total = left.Count + branch.Children[second].Count;
        if (total <= fill.MergedCountMax)
        {
            left.AppendFrom(branch.Children[second], branch.Children[second].Count);
            left.Reindex(rows.Table);
            branch.RemoveAt(second);
            RetiredNodes++;
            return first;
        }

        TreeNode right = OwnChild(branch, second);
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

        left.Reindex(rows.Table);
        right.Reindex(rows.Table);
        branch.SetSeparator(second, right.LowerBound(rows.Table));
        return position;
    }
}

/// <summary>Where a key's version is, or belongs.</summary>
/// <param name="Leaf">The writer's own and not full, unless it has the key.</param>
/// <param name="Found">See <see cref="LeafNode.Find"/>.</param>
internal readonly record struct TreeSlot(LeafNode Leaf, int Found)
{
    /// <summary>0: the key is not in the tree.</summary>
    public long Address { get; } = Found >= 0 ? Leaf[Found] : 0;
}
