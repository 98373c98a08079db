using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <inheritdoc cref="KeyValueTree{TSteps}"/>
internal sealed class KeyValueTree(NodeFill fill, RowStore rows) : KeyValueTree<NoSteps>(fill, rows)
{
    /// <summary>The root of the empty tree. Its stamp is lower than any writer's first stamp, so it is never modified.</summary>
    internal static readonly TreeNode Empty = new LeafNode(0);
}

/// <summary>
/// The writer's side of the store: a persistent (copy-on-write) B+tree of row addresses, ordered by the unsigned bytes of the key. Use it from one thread only.
/// Any thread may read the view that <see cref="Freeze"/> returns. Each node has a stamp, which is the value that a counter had when the node was created, and
/// every freeze advances that counter. The writer owns the nodes with the current stamp, and changes them in place. A write descends from the root once,
/// splitting full nodes and refilling minimally filled ones on the way, so that it never has to go back up. It copies only the published nodes on its path.
/// Most changes copy one leaf or nothing; see <see cref="TreeView"/>.
/// </summary>
internal class KeyValueTree<TSteps>(NodeFill fill, RowStore rows)
    where TSteps : struct, ISteps
{
    private long _stamp = 1;

    /// <summary>Nodes up to this stamp may be in a view that a reader holds.</summary>
    private long _heldStamp;

    /// <summary>The maximum number of replaced slots of each kind that a published view records.</summary>
    private readonly int _notesMax = fill.Limits.Of(StepLimit.ViewNotes, TreeView.NotesMax);
    private TreeView? _published;
    internal TreeNode Root { get; private set; } = KeyValueTree.Empty;

    internal long Count { get; private set; }

    /// <summary>The number of nodes that have been replaced by a copy or removed by a merge.</summary>
    internal long RetiredNodes { get; private set; }

    /// <summary>A view for the writer's own reads, which is valid until the tree next changes.</summary>
    internal TreeView Current => new(Root, rows.Table);

    /// <summary>Returns a view of the current tree, and ends the writer's ownership of every node created so far.</summary>
    internal TreeView Freeze() => new(Root, rows.Table, rows.NextAddress, _stamp++);

    /// <summary>Records that a view has been published, which allows slots in published nodes to be replaced.</summary>
    /// <param name="view">The view from the last <see cref="Freeze"/>. It must no longer be possible for a reader to start holding the previous view.</param>
    /// <param name="isPreviousHeld">True if a reader has held the previous view.</param>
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
        if ((found >= 0 || leaf.Count < fill.CountMax) && OwnLeafWithoutPath(leaf, parent, key) is { } owned) return new TreeSlot(owned, found);
        leaf = OwnLeafFor(key);
        return new TreeSlot(leaf, leaf.Find(key, rows.Table));
    }

    /// <summary>Stores the most recently added version in the slot that <see cref="Seek"/> returned for its key.</summary>
    internal void Set(in TreeSlot slot, long address)
    {
        if (slot.Found < 0)
        {
            slot.Leaf.Insert(~slot.Found, address, rows.Table);
            Count++;
            return;
        }

        TSteps.Step();
        if (slot.Leaf.Stamp != _stamp) _published!.RecordUndo(address, slot.Address);
        TSteps.Step();
        slot.Leaf.Replace(slot.Found, address);
    }

    private bool MayOverwrite(TreeNode node) => node.Stamp > _heldStamp && _published?.CanRecordUndo(rows.NextAddress, _notesMax) == true;

    /// <summary>Returns the node if the writer owns it, and otherwise a copy that the writer owns.</summary>
    private TreeNode Own(TreeNode node)
    {
        if (node.Stamp == _stamp) return node;
        RetiredNodes++;
        return node.CopyFor(_stamp);
    }

    /// <param name="branch">A branch that the writer already owns.</param>
    /// <param name="position">The position of the child.</param>
    private TreeNode OwnChild(BranchNode branch, int position)
    {
        TreeNode child = branch.Children[position];
        if (child.Stamp != _stamp) branch.Replace(position, child = Own(child));
        return child;
    }

    /// <summary>Gives the writer ownership of a key's leaf without copying the path to it. Returns null if that is not possible.</summary>
    private LeafNode? OwnLeafWithoutPath(LeafNode leaf, BranchNode? parent, ReadOnlySpan<byte> key)
    {
        if (leaf.Stamp == _stamp) return leaf;
        if (parent is null || (parent.Stamp != _stamp && !MayOverwrite(parent))) return null;
        var copy = (LeafNode)Own(leaf);
        TSteps.Step();
        if (parent.Stamp != _stamp) _published!.RecordUndo(copy, leaf);
        TSteps.Step();
        parent.Replace(parent.ChildFor(key), copy);
        return copy;
    }

    /// <summary>Returns the leaf that contains or will contain a key. The writer owns the leaf, and it is not full.</summary>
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

    /// <summary>Removes a key. Nothing is copied if the key is absent.</summary>
    /// <returns>The address of the key's version, or 0 if the key was absent.</returns>
    internal long Remove(ReadOnlySpan<byte> key)
    {
        LeafNode leaf = TreeReader.LeafFor(Root, key, out BranchNode? parent);
        int found = leaf.Find(key, rows.Table);
        if (found < 0) return 0;

        long removed = leaf[found];
        if (leaf.Count > fill.CountMin && OwnLeafWithoutPath(leaf, parent, key) is { } owned) owned.RemoveAt(found);
        else (leaf = OwnLeafToShrink(key)).RemoveAt(leaf.Find(key, rows.Table));
        Count--;
        return removed;
    }

    /// <summary>Returns the leaf that contains a key. The writer owns the leaf, and it can lose a slot without becoming underfull.</summary>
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
    /// Splits a full child. The writer must own the branch, which must not be full. At the right edge of the tree, the new node gets the minimum number of
    /// slots, so keys that arrive in ascending order leave nodes three quarters full instead of half full.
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
    /// Adds slots to a child that has the minimum number, so that one can be removed from it. The writer must own the branch. The branch must be the root or
    /// have more than the minimum number of slots, because it may lose a child here.
    /// </summary>
    /// <returns>The position of the child that now holds the original child's keys.</returns>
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

/// <summary>The position in a leaf where a key's version is, or would be inserted.</summary>
/// <param name="Leaf">The leaf. Unless it contains the key, the writer owns it and it is not full.</param>
/// <param name="Found">See <see cref="LeafNode.Find"/>.</param>
internal readonly record struct TreeSlot(LeafNode Leaf, int Found)
{
    /// <summary>The address of the key's version, or 0 if the key is not in the tree.</summary>
    public long Address { get; } = Found >= 0 ? Leaf[Found] : 0;
}
