using System.Diagnostics.CodeAnalysis;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Walks a tree once, in order of key, at whatever pace. One thread.</summary>
internal sealed class TreeCursor
{
    /// <summary>Key and value are prefetched so many records ahead.</summary>
    private const int BytesAhead = 3;

    private readonly Stack<(BranchNode Branch, int Child)> _path = new();
    private readonly TreeView _view;
    private readonly int _direction;
    private LeafNode _leaf;
    private int _position;

    /// <param name="view">Must not change meanwhile.</param>
    /// <param name="bound">The walk begins at this key, or just below it if it descends. Empty: at the tree's edge.</param>
    /// <param name="descending">From higher keys to lower ones.</param>
    internal TreeCursor(TreeView view, ReadOnlySpan<byte> bound, bool descending)
    {
        (_view, _direction) = (view, descending ? -1 : 1);
        Descend(view.Root, bound);
    }

    internal bool TryNext([NotNullWhen(true)] out KeyValueRecord? record)
    {
        while (_position < 0 || _position == _leaf.Count)
        {
            if (!_path.TryPop(out (BranchNode Branch, int Child) above))
            {
                record = null;
                return false;
            }

            int next = above.Child + _direction;
            if (next < 0 || next == above.Branch.Count) continue;
            _path.Push((above.Branch, next));
            Descend(above.Branch.Children[next], bound: default);
        }

        ReadOnlySpan<KeyValueRecord?> records = _leaf.Objects;
        int ahead = _position + (BytesAhead * _direction);
        if ((uint)ahead < (uint)records.Length) records[ahead]?.PrefetchBytes();
        record = _view.Resolve(_leaf[_position]);
        _position += _direction;
        return true;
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

        _leaf = _view.Resolve((LeafNode)node);
        foreach (KeyValueRecord? record in _leaf.Objects) KeyValueRecord.PrefetchFields(record);
        int found = !bound.IsEmpty ? _leaf.Find(bound) : _direction > 0 ? 0 : _leaf.Count;
        _position = (found < 0 ? ~found : found) - (_direction > 0 ? 0 : 1);
    }
}
