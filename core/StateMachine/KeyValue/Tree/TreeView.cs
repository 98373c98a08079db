using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A tree as of one revision, for <see cref="TreeReader"/>. A copy of the whole path for each change would be most of its cost. So the writer replaces one
/// pointer in a published node: a record in its leaf, or a leaf in its parent. It notes the old one in the newest view only: an older view stays right only if
/// a reader has held it (<see cref="PublishedRootCell{TSteps}"/>), for the writer then leaves its nodes alone.
/// </summary>
/// <param name="root">Of the tree.</param>
/// <param name="revision">Records that are made later have a higher one.</param>
/// <param name="stamp">Nodes that are made later have a higher one.</param>
internal sealed class TreeView(TreeNode root, long revision = long.MaxValue, long stamp = long.MaxValue)
{
    /// <summary>Bounds the search of a reader that meets a later record or leaf.</summary>
    private const int OverwritesMax = 1024;

    private Overwrites? _newest;
    private int _count;

    public static TreeView Empty { get; } = new(KeyValueTree.Empty);

    /// <summary>Its leaves and records have to be resolved.</summary>
    public TreeNode Root => root;

    public long Stamp => stamp;

    /// <summary>They go on with the writer, so they may have later records.</summary>
    public KeyHints? Hints { get; init; }

    /// <summary>The writer's thread.</summary>
    public bool TakesOverwrites => _count < OverwritesMax;

    /// <summary>The writer's thread, before the pointer is replaced.</summary>
    public void Note<TSteps>(object written, object replaced)
        where TSteps : struct, ISteps
    {
        TSteps.Step();
        if (_count++ % Overwrites.Capacity == 0) Volatile.Write(ref _newest, new Overwrites(_newest));
        TSteps.Step();
        _newest!.Add(written, replaced);
    }

    public bool IsLater(KeyValueRecord record) => record.ModifyRevision > revision;

    public bool IsLater(LeafNode leaf) => leaf.Stamp > stamp;

    /// <summary>The record that was in a slot when the view was made, from the one that is there now.</summary>
    public KeyValueRecord Resolve(KeyValueRecord record) => IsLater(record) ? (KeyValueRecord)Undo(record) : record;

    /// <summary>The leaf that was in a slot when the view was made, from the one that is there now.</summary>
    public LeafNode Resolve(LeafNode leaf) => IsLater(leaf) ? (LeafNode)Undo(leaf) : leaf;

    private object Undo(object found)
    {
        // The writer stores the note and then the slot, both as releases. The slot was loaded plainly, so this keeps the loads of the notes behind it.
        Volatile.ReadBarrier();
        for (Overwrites? notes = Volatile.Read(ref _newest); notes is not null; notes = notes.Earlier) found = notes.Undo(found);
        return found;
    }

    /// <summary>Several to an object: garbage between any two records would make the collector move each record by itself.</summary>
    private sealed class Overwrites(Overwrites? earlier)
    {
        public const int Capacity = 8;

        private Pairs _pairs;
        private int _count;

        public Overwrites? Earlier => earlier;

        public void Add(object written, object replaced)
        {
            _pairs[_count] = (written, replaced);
            Volatile.Write(ref _count, _count + 1);
        }

        public object Undo(object found)
        {
            for (int i = Volatile.Read(ref _count) - 1; i >= 0; i--)
            {
                if (_pairs[i].Written == found) found = _pairs[i].Replaced;
            }

            return found;
        }

        [InlineArray(Capacity)]
        private struct Pairs
        {
            private (object Written, object Replaced) _first;
        }
    }
}
