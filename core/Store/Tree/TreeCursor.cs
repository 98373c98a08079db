using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Iterates once over the addresses in a held tree, in key order and at the caller's pace. Not thread-safe.</summary>
internal sealed class TreeCursor
{
    private readonly Stack<(BranchNode Branch, int Child)> _path = new();
    private readonly TreeView _view;
    private readonly int _direction;
    private LeafNode _leaf;
    private int _position;

    /// <param name="view">A view that must not change during the iteration.</param>
    /// <param name="bound">
    /// The key at which the iteration begins, or just below which it begins if it is descending. If empty, it begins at the edge of the tree.
    /// </param>
    /// <param name="descending">True to iterate from higher keys to lower ones.</param>
    internal TreeCursor(TreeView view, ReadOnlySpan<byte> bound, bool descending)
    {
        (_view, _direction) = (view, descending ? -1 : 1);
        Descend(view.Root, bound);
    }

    /// <returns>The next address, or 0 at the end of the tree.</returns>
    internal long Next()
    {
        while (_position < 0 || _position == _leaf.Count)
        {
            if (!_path.TryPop(out (BranchNode Branch, int Child) above)) return 0;
            int next = above.Child + _direction;
            if (next < 0 || next == above.Branch.Count) continue;
            _path.Push((above.Branch, next));
            Descend(above.Branch.Children[next], bound: default);
        }

        long address = _view.Resolve(_leaf[_position]);
        Invariant.Holds(address != 0, "a tree is held while it is traversed (R6)");
        _position += _direction;
        return address;
    }

    [MemberNotNull(nameof(_leaf))]
    private void Descend(TreeNode node, ReadOnlySpan<byte> bound)
    {
        while (node is BranchNode branch)
        {
            int child = !bound.IsEmpty ? branch.ChildFor(bound) : _direction > 0 ? 0 : branch.Count - 1;
            _path.Push((branch, child));
            node = branch.Children[child];
        }

        LeafNode? leaf = _view.Resolve((LeafNode)node);
        Invariant.Holds(leaf is not null, "a tree is held while it is traversed (R6)");
        int found = !bound.IsEmpty ? leaf.Find(bound, _view.Rows, _view) : _direction > 0 ? 0 : leaf.Count;
        Invariant.Holds(found != LeafNode.Overtaken, "a tree is held while it is traversed (R6)");
        (_leaf, _position) = (leaf, (found < 0 ? ~found : found) - (_direction > 0 ? 0 : 1));
    }
}
